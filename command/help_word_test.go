package command

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestHelpOnWordLeadsSomewhere(t *testing.T) {
	for word, want := range map[string]string{
		"project":   "-project-max",
		"-timeout":  "-timeout DURATION",
		"where":     "scagent help query",
		"schedules": "-every",
		"keepers":   "scagent help keep ",
	} {
		if got := helpOnWord(word); !strings.Contains(got, want) {
			t.Errorf("helpOnWord(%q) = %q, want it to contain %q", word, got, want)
		}
	}

	if got := helpOnWord("sumbit"); got != "" {
		t.Errorf("a typo gets the help %q, want none", got)
	}
}

func TestPagesOfWordsExist(t *testing.T) {
	for _, p := range pagesOfWords {
		for page := range strings.FieldsSeq(p.pages) {
			if titleOf(page) == "" {
				t.Errorf("%q leads to the page %q, which doesn't exist", p.words, page)
			}
		}
	}
}

func TestHelpAcceptsOptionWithDash(t *testing.T) {
	cmdtest.NewConsole("").Want(t, []string{"help", "-need"}, 0, helpOnWord("need"), "")
}
