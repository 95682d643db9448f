package membership

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestDocNamesProtocolVersionOfGossip(t *testing.T) {
	doc, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}

	for _, profile := range []string{ProfileLAN, ProfileWAN, ProfileLocal} {
		c := DefaultConfig()
		c.ID = testID(0)
		c.Profile = profile
		gossip, err := c.memberlist()
		if err != nil {
			t.Fatal(err)
		}

		want := fmt.Sprintf("protocol version %d,", gossip.ProtocolVersion)
		if !strings.Contains(string(doc), want) {
			t.Errorf("doc.go does not say %q, which the profile %s speaks", want, profile)
		}
	}
}
