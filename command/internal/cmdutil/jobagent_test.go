package cmdutil

import "testing"

func TestNameAmongIDsOfProgramStaysWithAgent(t *testing.T) {
	const node, job = "4nzgsm3mgw4cocx5uizn432au3", "4nzgsm3magrnkmj4iallhweyi4"

	if !ownsAll(node, []string{job, job}) {
		t.Error("the program does not own its ids")
	}
	if ownsAll(node, []string{job, "last"}) {
		t.Error(`the program owns "last"`)
	}
}
