package command

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

// wordsAfter returns the word that follows a prefix in each line, as a script finds it.
func wordsAfter(prefix, help string) (words []string) {
	pattern := regexp.MustCompile(`(?m)^` + prefix + `(\S+)`)
	for _, match := range pattern.FindAllStringSubmatch(help, -1) {
		words = append(words, match[1])
	}
	return words
}

func TestOverviewBeginsWithExamplesAndDailyCommands(t *testing.T) {
	t.Parallel()
	lines := strings.Split(overview(), "\n")
	firstScreen := strings.Join(lines[:24], "\n")

	for _, want := range []string{"scagent map -project", "Python", "Daily work:\n  submit ", "\n  cancel "} {
		if !strings.Contains(firstScreen, want) {
			t.Errorf("the first screen lacks %q:\n%s", want, firstScreen)
		}
	}
}

func TestScriptsFindEachCommandAndOptionOnceInHelp(t *testing.T) {
	t.Parallel()
	if got := wordsAfter("  ", overview()); !slices.Equal(got, commandNames()) {
		t.Errorf("the overview lists %q, want %q", got, commandNames())
	}

	for _, c := range commands() {
		var want []string
		for _, g := range c.manual().Flags.Groups {
			for _, fl := range g.Flags {
				want = append(want, fl.Name)
			}
		}

		if got := wordsAfter("  -", c.Help()); !slices.Equal(got, want) {
			t.Errorf("%s -h lists %q, want %q", c.name, got, want)
		}
	}
}

func TestHelpBeginsWithExamplesAndMostUsedOptions(t *testing.T) {
	t.Parallel()
	for _, c := range commands() {
		help := c.Help()
		paragraphs := strings.Split(help, "\n\n")
		if !strings.HasPrefix(paragraphs[1], "Example:\n") {
			t.Errorf("%s -h has no example after its usage", c.name)
		}

		options := wordsAfter("  -", help)
		isLong := strings.Count(help, "\n") > 50 && len(options) > 15
		if isLong && !strings.HasPrefix(paragraphs[2], mostUsedHeading) {
			t.Errorf("%s -h is long, and lacks %q after its examples", c.name, mostUsedHeading)
		}

		for _, name := range wordsAfter("    -", c.manual().MostUsed) {
			if !slices.Contains(options, name) {
				t.Errorf("%s -h recommends -%s, which does not exist", c.name, name)
			}
		}
	}
}

func TestWordsOfOtherToolsSuggestCommand(t *testing.T) {
	t.Parallel()
	for word, want := range map[string]string{
		"kill":  "scagent cancel ID",
		"stop":  "scagent cancel ID",
		"ls":    "scagent tasks",
		"queue": "scagent tasks",
		"shell": "scagent exec ID",
	} {
		lines := [][]string{{word}, {"help", word}}
		if word == "kill" || word == "shell" { // help explains the options with these names
			lines = lines[:1]
		}
		for _, args := range lines {
			c := cmdtest.NewConsole("")
			status := Run(&c.Env, args)
			if status != 2 || !strings.Contains(c.Err.String(), want) {
				t.Errorf("%q = %d, %q; want 2 and %q", args, status, c.Err.String(), want)
			}
		}
	}
}

func TestOptionsReadAsSentences(t *testing.T) {
	t.Parallel()
	for _, c := range commands() {
		for _, g := range c.manual().Flags.Groups {
			for _, fl := range g.Flags {
				o := optionOf(fl)
				hasSyntax := strings.ContainsAny(o.Value, "|[,:=") && strings.Contains(o.Text, o.Value)
				if hasSyntax || strings.HasPrefix(o.Text, o.Value+" ") {
					t.Errorf("%s -%s: %q has its placeholder; write \"`%s`: \" before a sentence", c.name, o.Name, o.Text, o.Value)
				}
			}
		}
	}
}
