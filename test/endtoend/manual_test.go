//go:build integration && linux

package endtoend

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// maxLinesWithNeeds bounds the lines of the pages that the test leaves out, because they have a comment "# needs …".
const maxLinesWithNeeds = 10

// pagesWithOwnTests are run by TestRecipesOfTheGuideRun and TestExamplesInMigratingPrintWhatThePageSays.
var pagesWithOwnTests = []string{"environments.md", "node.md"}

// helpLeftOut has parts of the examples in the help that the lab cannot run, and the reason for each.
var helpLeftOut = map[string]string{
	"scagent install":           "changes the services of this machine, or needs hosts with ssh",
	"scagent uninstall":         "changes the services of this machine, or needs hosts with ssh",
	"scagent top":               "needs a terminal",
	"scagent remove ":           "asks on a terminal",
	"scagent journal ":          "needs the directory of a stopped agent",
	"scagent force-leave ":      "needs a member that has failed",
	"scagent invite -withdraw ": "needs the id of an invitation",
	"scagent join - ":           "needs an invitation",
	"$(brew ":                   "needs Homebrew",
	"> /":                       "writes a file of the system",
}

var (
	shellBlock   = regexp.MustCompile("(?ms)^```sh\n(.*?)^```$")
	consoleBlock = regexp.MustCompile("(?ms)^```console\n(.*?)^```$")
	helpExamples = regexp.MustCompile(`(?m)^Examples?:\n((?:  .*\n)+)`)
	helpCommand  = regexp.MustCompile(`(?m)^  ([a-z][a-z-]+) +\S`)
)

// exampleLines returns the command lines of an example. A line that ends with a backslash includes the next one.
func exampleLines(text string) []string {
	var lines []string
	for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", "")) {
		lines = append(lines, strings.TrimSpace(line))
	}
	return lines
}

func hasNeeds(line string) bool { return strings.Contains(line, "# needs ") }

func isLeftOutOfHelp(line string) bool {
	for part := range helpLeftOut {
		if strings.Contains(line, part) {
			return true
		}
	}
	return hasNeeds(line)
}

func readManualPage(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Each page gets a new pool, and each of its blocks a new directory.
func TestManualExamplesOnPagesWorkAsTyped(t *testing.T) {
	suite.Long(t)
	guides, err := filepath.Glob("../../docs/guide/*.md")
	if err != nil {
		t.Fatal(err)
	}

	var withNeeds []string
	total := 0
	for _, path := range append(guides, "../../README.md", "../../docs/operate/keepers.md") {
		if slices.Contains(pagesWithOwnTests, filepath.Base(path)) {
			continue
		}

		page := trainingSection.ReplaceAllString(readManualPage(t, path), "") // it has its own test

		var blocks [][]string
		for _, match := range shellBlock.FindAllStringSubmatch(page, -1) {
			var lines []string
			for _, line := range exampleLines(match[1]) {
				if hasNeeds(line) {
					withNeeds = append(withNeeds, line)
				} else {
					lines = append(lines, line)
				}
			}
			if len(lines) > 0 {
				blocks = append(blocks, lines)
				total += len(lines)
			}
		}

		if len(blocks) > 0 {
			t.Run(filepath.Base(path), func(t *testing.T) { runExamples(t, blocks...) })
		}
	}

	if total < 50 {
		t.Errorf("the pages have %d lines to run, want at least 50", total)
	}
	if len(withNeeds) > maxLinesWithNeeds {
		t.Errorf("%d lines are left out, want at most %d:\n%s", len(withNeeds), maxLinesWithNeeds, strings.Join(withNeeds, "\n"))
	}
}

// Each command gets a new pool, because examples such as that of leave change it.
func TestManualExamplesInHelpWorkAsTyped(t *testing.T) {
	suite.Long(t)
	h := newLab(t).host()

	total := 0
	for _, command := range helpCommand.FindAllStringSubmatch(h.scagent("help").ok(t), -1) {
		var lines []string
		for _, match := range helpExamples.FindAllStringSubmatch(h.scagent("help", command[1]).ok(t), -1) {
			lines = append(lines, slices.DeleteFunc(exampleLines(match[1]), isLeftOutOfHelp)...)
		}

		total += len(lines)
		if len(lines) > 0 {
			t.Run(command[1], func(t *testing.T) { runExamples(t, lines) })
		}
	}

	if total < 40 {
		t.Errorf("the help has %d lines to run, want at least 40", total)
	}
}

func TestManualFirstJobPrintsWhatTheReadmeShows(t *testing.T) {
	suite.Long(t)
	need(t, "node", "npm")

	// The block has commands after "$ ", and their output.
	match := consoleBlock.FindStringSubmatch(readManualPage(t, "../../docs/examples/site/README.md"))
	if match == nil {
		t.Fatal("the README has no block of the kind console")
	}
	var commands []string
	var shown string
	for _, line := range exampleLines(match[1]) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			commands = append(commands, command)
		} else {
			shown += line + "\n"
		}
	}

	// The job runs in a copy of the project, so that its files do not appear in the repository.
	pool := newExamplePool(t, nil)
	clone := openDir(t)
	dir := filepath.Join(clone, "docs/examples/site")
	if err := os.CopyFS(dir, os.DirFS("../../docs/examples/site")); err != nil {
		t.Fatal(err)
	}
	pool.provideNpmPackages(dir)
	printed := pool.script(clone, commands)

	// Either worker may get a task.
	worker := regexp.MustCompile(`\bn[12]\b`)
	if worker.ReplaceAllString(printed, "WORKER") != worker.ReplaceAllString(shown, "WORKER") {
		t.Fatalf("the job printed:\n%swant, on any workers:\n%s", printed, shown)
	}
	for line := range strings.Lines(shown) {
		name := strings.Fields(line)[0]
		if html := readManualPage(t, filepath.Join(dir, name)); !strings.Contains(html, "<h1>") {
			t.Errorf("%s has %q, want HTML with a heading", name, html)
		}
	}
}
