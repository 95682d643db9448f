package jobs

import (
	"iter"
	"slices"
	"testing"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

func TestRequestForOwnTaskCopiesNoMemberList(t *testing.T) {
	id := tasks.ID{1, 2, 3}
	present := []*membership.Member{{ID: id.Owner() + "self", Self: true}, {ID: "other"}}
	o := &Owners{
		Self:    present[0].ID,
		Present: func() iter.Seq[*membership.Member] { return slices.Values(present) },
		Members: func() []membership.Member {
			t.Error("the member list was copied")
			return nil
		},
	}

	if owner, err := o.Locate(t.Context(), id); owner != nil || err != nil {
		t.Errorf("Locate = %v, %v; want that this node answers", owner, err)
	}

	present[1].ID = id.Owner() + "other"
	if o.isOnlyOwner(id) {
		t.Error("this node counts as the only owner, although the id of another one begins alike")
	}
}
