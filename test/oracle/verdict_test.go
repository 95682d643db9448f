//go:build integration && linux

package main

import (
	"errors"
	"os/exec"
	"testing"
)

func TestTreeIsJudgedOnlyWhereReleaseAgrees(t *testing.T) {
	here := outcome{stdout: "a\n"}
	failed := outcome{stdout: "a\n", status: 1}

	for name, c := range map[string]struct {
		release, tree outcome
		want          verdict
	}{
		"all agree":       {here, here, agreed},
		"a new notice":    {here, outcome{stdout: "a\n", stderr: "notice"}, agreed},
		"another status":  {here, failed, regressed},
		"less output":     {here, outcome{stdout: "a"}, regressed},
		"more output":     {here, outcome{stdout: "a\n\n"}, regressed},
		"an old fault":    {failed, failed, notJudged},
		"a mended fault":  {failed, here, notJudged},
		"a changed fault": {failed, outcome{}, notJudged},
	} {
		if got := judge(here, c.release, c.tree); got != c.want {
			t.Errorf("%s: judge = %q, want %q", name, got, c.want)
		}
	}
}

func TestContentsModesAndLinksAreCompared(t *testing.T) {
	after := func(line string) outcome {
		cmd := exec.Command("sh", "-c", "mkdir .git && seq 100 >a && ln -s a link && "+line)
		cmd.Dir = t.TempDir()
		if err := cmd.Run(); err != nil {
			t.Fatalf("%s: %v", line, err)
		}

		files, err := describeFiles(cmd.Dir)
		if err != nil {
			t.Fatal(err)
		}
		return outcome{files: files}
	}

	here := after("true")
	for line, want := range map[string]verdict{
		"sed -i s/100/101/ a": regressed,
		"chmod u+x a":         regressed,
		"ln -sf ./a link":     regressed,
		"rm a":                regressed,
		"mkdir empty":         regressed,
		"rmdir .git":          regressed,
		"touch .git/index":    agreed,
	} {
		if got := judge(here, here, after(line)); got != want {
			t.Errorf("after %q, judge = %q, want %q", line, got, want)
		}
	}
}

func TestRunFailsAfterRegressionOrFewVerdicts(t *testing.T) {
	for _, c := range []struct {
		verdicts tally
		want     error
	}{
		{tally{agreed, notJudged}, nil},
		{tally{agreed, agreed, regressed}, errRegressed},
		{tally{agreed, notJudged, notJudged, notJudged}, errFewJudged},
		{tally{}, errFewJudged},
	} {
		if got := c.verdicts.check(); !errors.Is(got, c.want) {
			t.Errorf("%s: check = %v, want %v", c.verdicts, got, c.want)
		}
	}
}
