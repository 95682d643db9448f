//go:build integration && unix

package scenarios

import (
	"os"
	"strings"
	"testing"
)

func TestResumeTellsNumberedInputsApart(t *testing.T) {
	for _, step := range []string{"write,{#}-{}", "write,{}-{#}.png", "write,{}-{#}-{}", "write,{#}"} {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			const list = "map -project -j 1 -joblog log -resume edit %s ::: file1 file2 file3"
			p.run(0, list, step)

			// Forget the first input, as if it had been interrupted.
			text, err := os.ReadFile("log")
			p.must(err)
			rows := strings.SplitAfter(string(text), "\n")
			p.must(os.WriteFile("log", []byte(rows[0]+rows[2]+rows[3]), 0o600))

			p.run(0, list, step)
			text, err = os.ReadFile("log")
			p.must(err)

			if again := strings.SplitAfter(string(text), "\n")[3:]; len(again) != 2 || !strings.HasPrefix(again[0], "1\t") {
				t.Errorf("with %s, the second run adds the rows %q, want only input 1", step, again)
			}
		})
	}
}

func TestSkippedInputKeepsItsResult(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		const list = "map -joblog log -resume-failed -out {/} edit write,{/},{} ::: a/x b/x"
		p.line(list)

		if said := p.line(list).stderr; !strings.Contains(said, "would overwrite the result of input 1") {
			t.Errorf("the second run says %q", said)
		}
	})
}
