package bus

import (
	"testing"

	"github.com/scagent/scagent/agent/bus/message"
)

func TestDecodeWorksOnValues(t *testing.T) {
	d, err := message.Pack("hello")
	if err != nil {
		t.Fatal(err)
	}
	var got string
	if err := map[string]message.Data{"n1": d}["n1"].Decode(&got); err != nil || got != "hello" {
		t.Errorf("Decode = %q, %v; want hello", got, err)
	}
}
