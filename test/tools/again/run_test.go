package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// The test runs the real `go test`, because the format of its events belongs to the release of Go.
func TestVerdictOnRealRuns(t *testing.T) {
	t.Setenv("SCAGENT_TEST_LONG", "")
	const sample = "./test/tools/again/testdata/sample"
	const secondRuns = sample + " * the first run fails\n" + sample + " TestPanics on purpose"

	for _, c := range []struct {
		name       string
		tests      string
		lenient    bool
		wantError  string
		wantReport string
	}{
		{name: "a listed skip passes", tests: "Passes|IsLong"},
		{name: "another skip fails with its line", tests: "SkipsInSubtest", wantError: "\n" + sample + " TestSkipsInSubtest/part no overlays here"},
		{name: "outside the gate any skip passes", tests: "SkipsInSubtest", lenient: true},
		{name: "a run without a test fails", tests: "Misspelt", wantError: "no test has run"},
		{name: "an unlisted test gets no second run", tests: "FailsInSubtest", wantError: "TestFailsInSubtest of " + sample + " failed, which"},
		{name: "a second run is reported", tests: "FailsOnce", wantReport: "the first run fails"},
		{name: "a skip in the second run fails", tests: "FailsThenSkips", wantError: "the second run lacks something", wantReport: "flaky"},
		{name: "a panic gets no second run", tests: "Panics", wantError: "as a whole"},
		{name: "an exit hides later tests", tests: "FailsOnce|Exits", wantError: "as a whole"},
	} {
		t.Run(c.name, func(t *testing.T) {
			suite.ThoroughUnless(t, c.wantError == "")
			t.Setenv("SAMPLE_MARK", filepath.Join(t.TempDir(), "mark"))
			var output, report strings.Builder
			g := gate{out: &output, report: &report, secondRuns: secondRuns, strict: !c.lenient}

			err := g.runTests([]string{"go", "test", "-vet=off", "-count=1", "-run", c.tests, "./testdata/sample"})

			if (err == nil) != (c.wantError == "") || !strings.Contains(fmt.Sprint(err), c.wantError) {
				t.Errorf("the error is %v, want %q; the output is:\n%s", err, c.wantError, &output)
			}
			if (report.Len() == 0) != (c.wantReport == "") || !strings.Contains(report.String(), c.wantReport) {
				t.Errorf("the report is %q, want %q", &report, c.wantReport)
			}
		})
	}
}

func TestOutputHasOnlyTheLogsOfFailures(t *testing.T) {
	events := `{"ImportPath":"b","Action":"build-output","Output":"b.go:1: undefined: x\n"}
{"Action":"output","Package":"a","Test":"TestGood","Output":"    a_test.go:1: noise\n"}
{"Action":"pass","Package":"a","Test":"TestGood"}
{"Action":"output","Package":"a","Test":"TestBad","Output":"=== RUN   TestBad\n"}
{"Action":"output","Package":"c","Output":"PASS\n"}
{"Action":"output","Package":"a","Test":"TestBad","Output":"    a_test.go:2: cause\n"}
{"Action":"fail","Package":"a","Test":"TestBad"}
{"Action":"output","Package":"c","Output":"ok  \tc\n"}
{"Action":"pass","Package":"c"}
{"Action":"output","Package":"a","Output":"FAIL\ta\n"}
{"Action":"fail","Package":"a"}
`
	var out strings.Builder
	if _, err := readEvents(strings.NewReader(events), &out, false); err != nil {
		t.Fatal(err)
	}

	if want := "b.go:1: undefined: x\nok  \tc\n=== TestBad\n    a_test.go:2: cause\nFAIL\ta\n"; out.String() != want {
		t.Errorf("the output is %q, want %q", &out, want)
	}
}

func TestDataRaceOrFailedBuildFailsThePackage(t *testing.T) {
	for name, events := range map[string]string{
		"build": `{"Action":"fail","Package":"a","FailedBuild":"a"}`,
		"race": `{"Action":"output","Package":"a","Test":"TestOne","Output":"WARNING: DATA RACE\n"}
{"Action":"fail","Package":"a","Test":"TestOne"}
{"Action":"fail","Package":"a"}`,
	} {
		got, err := readEvents(strings.NewReader(events), new(strings.Builder), false)
		if err != nil || len(got.failures) != 1 || got.failures[0] != (result{pkg: "a"}) {
			t.Errorf("%s: the failures are %q, %v; want the package as a whole", name, got.failures, err)
		}
	}
}

func TestSkipNeedsItsPackageNameAndReason(t *testing.T) {
	skip := result{module + "/tasks", "TestOne/part", "    a_test.go:3: no disk: EPERM\n--- SKIP: TestOne/part (0.00s)\n"}
	for list, allowed := range map[string]bool{
		"./tasks TestOne/part no disk":   true,
		"./tasks TestOne/* no disk":      true,
		"* * no disk":                    true,
		"./agent TestOne/part no disk":   false,
		"./tasks TestOne no disk":        false,
		"./tasks TestOne/part no root":   false,
		"./tasks TestOne/part SKIP":      false,
		"./tasks TestOne/part":           false,
		"# ./tasks TestOne/part no disk": false,
	} {
		if err := checkSkips(list, []result{skip}); (err == nil) != allowed {
			t.Errorf("checkSkips(%q) = %v, want allowed = %t", list, err, allowed)
		}
	}
}

func TestListsNameExistingTests(t *testing.T) {
	checkTestsExist(t, skipListPath, skipList)
	checkTestsExist(t, secondRunListPath, secondRunList)
}

func checkTestsExist(t *testing.T, path, list string) {
	rules, err := parseRules(path, list)
	if err != nil {
		t.Fatal(err)
	}

	for _, r := range rules {
		test := topLevel(r.test)
		if !strings.HasSuffix(test, "*") && !strings.Contains(testSources(t, r.dir), "func "+test+"(") {
			t.Errorf("%s has no %s; remove its line from %s", r.dir, test, path)
		}
	}
}

// testSources returns the text of the test files in a directory of the module.
func testSources(t *testing.T, dir string) string {
	files, err := filepath.Glob(filepath.Join("../../..", dir, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}

	var text strings.Builder
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		text.Write(source)
	}
	return text.String()
}
