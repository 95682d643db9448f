package mine

import (
	"strings"
	"testing"
)

func TestOnlyLinuxSendsItsPrograms(t *testing.T) {
	for _, goos := range []string{"darwin", "windows"} {
		if err := checkSystem(goos); err == nil || !strings.Contains(err.Error(), "use -setup or a container image") {
			t.Errorf("on %s the error is %v, want a remedy", goos, err)
		}
	}
}
