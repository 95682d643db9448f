//go:build integration && linux

package examples

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// TestShards checks that nodes agree on the owners, that only workers own keys, and that the keys of a worker move
// when it leaves.
func TestShards(t *testing.T) {
	suite.Thorough(t)
	t.Parallel()
	p := newPool(t, "shards")
	w1 := p.startNode("-name", "w1")
	w2 := p.startNode("-name", "w2")
	client := p.startNode("-name", "m", "-client")
	for _, g := range []*program{w1, client} {
		g.awaitLine("* w1 joined")
		g.awaitLine("* w2 joined")
	}

	owners := make(map[string]string)
	keysOf := make(map[string]int)
	for i := range 40 {
		key := fmt.Sprint("key", i)
		prefix := key + ": 1 on "
		client.typeLine(key)
		line := client.await(prefix, func(s string) bool { return strings.HasPrefix(s, prefix) })
		owners[key] = strings.TrimPrefix(line, prefix)
		keysOf[owners[key]]++

		w1.typeLine(key)
		w1.awaitLine(key + ": 2 on " + owners[key])
	}
	if len(keysOf) != 2 || keysOf["m"] > 0 {
		t.Fatalf("keys by owner = %v, want some on each worker and none on m", keysOf)
	}

	w2.cmd.Process.Signal(syscall.SIGINT)
	client.awaitLine("* w2 left")
	for key, owner := range owners {
		client.typeLine(key)
		if owner == "w1" {
			client.awaitLine(key + ": 3 on w1")
		} else {
			client.awaitLine(key + ": 1 on w1")
		}
	}
}
