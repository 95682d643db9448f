package jobcmd

import (
	"slices"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
)

func TestHereShowsCardsOnlyOnTerminal(t *testing.T) {
	list := []api.HostTask{{GPUs: "0,1"}, {}}

	var last []string
	for _, row := range hereTable(list, time.Now(), true) {
		last = append(last, row[len(row)-1])
	}
	if want := []string{"GPU", "0,1", "-"}; !slices.Equal(last, want) {
		t.Errorf("the last column is %q, want %q", last, want)
	}

	if titles := hereTable(list, time.Now(), false)[0]; slices.Contains(titles, "GPU") {
		t.Errorf("a pipe gets the columns %q, want no GPU", titles)
	}
}
