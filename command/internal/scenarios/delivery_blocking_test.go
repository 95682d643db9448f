//go:build integration && linux

package scenarios

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestDeliveryOfAnotherUserDoesNotBlock(t *testing.T) {
	suite.Requires(t, suite.Owners)
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		others := []string{".scagent-delivery", ".scagent-delivery-2002", ".scagent-conflicts"}
		for _, dir := range others {
			p.edit("write," + dir + "/record,theirs")
			p.must(os.Chown(dir, 2002, 2002))
		}

		p.run(0, "submit -project edit write,a,1")
		p.says(125, "map -project edit write,b,{} ::: 1 2", "the first version was kept, and this task's version is in .scagent-conflicts-0/")

		for _, dir := range others {
			if got := filesBelow(dir); got != "record=theirs" {
				t.Errorf("%s has %q, want it unchanged", dir, got)
			}
		}
	})
}

func TestDeliveryThatCannotKeepItsVersionsDoesNotBlock(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,a,0")
		p.meanwhile = func() { p.edit("write,a,mine write,.scagent-conflicts") }
		p.says(125, "submit -project edit write,a,its pause", `without their original names: ".scagent-conflicts" is a file locally`)

		p.run(0, "submit -project edit write,b,1")
		kept, _ := filepath.Glob(".scagent-unplaced-*")
		if len(kept) != 1 || !strings.HasSuffix(filesBelow(kept[0]), "=its") {
			t.Errorf("the task's version is not in %q", kept)
		}
	})
}
