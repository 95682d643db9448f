package main

import (
	"bufio"
	"encoding/json"
	"io"
	"slices"
	"strings"
)

// event is a line of the output of `go test -json`; see `go doc test2json`.
type event struct {
	Action  string
	Package string
	Test    string
	Output  string
}

// result is a test that failed or was skipped.
type result struct {
	pkg  string // the import path
	test string // "" when the package failed as a whole
	log  string
}

// dir returns the directory of the package, as ./tasks/master.
func (r result) dir() string { return "." + strings.TrimPrefix(r.pkg, module) }

// outcome is what a run of `go test` has found.
type outcome struct {
	passed   int      // tests and subtests
	failures []result // top-level tests, with the logs of their subtests
	skips    []result // tests and subtests
}

// reader collects the outcome of a run, and prints what `go test` prints without -json.
type reader struct {
	outcome
	out     io.Writer
	verbose bool               // print the output of all tests, at once
	running map[string][]event // the events of the packages that have not ended
}

// readEvents reads the output of `go test -json` to its end.
func readEvents(in io.Reader, out io.Writer, verbose bool) (outcome, error) {
	r := reader{out: out, verbose: verbose, running: map[string][]event{}}
	lines := bufio.NewReader(in)
	for {
		line, err := lines.ReadBytes('\n')
		r.add(line)
		if err == io.EOF {
			return r.outcome, nil
		}
		if err != nil {
			return r.outcome, err
		}
	}
}

func (r *reader) add(line []byte) {
	var e event
	if json.Unmarshal(line, &e) != nil {
		r.out.Write(line)
		return
	}

	// Only the messages of the compiler lack a package.
	if r.verbose || e.Package == "" {
		io.WriteString(r.out, e.Output)
	}
	if e.Package == "" {
		return
	}

	if e.Test == "" && isEnd(e.Action) {
		r.endPackage(e, r.running[e.Package])
		delete(r.running, e.Package)
		return
	}
	r.running[e.Package] = append(r.running[e.Package], e)
}

func isEnd(action string) bool { return action == "pass" || action == "fail" || action == "skip" }

// endPackage evaluates the events of a package that has ended.
func (r *reader) endPackage(end event, events []event) {
	var failed []string
	ends := map[string]string{} // the last action of each test that has ended
	logs := map[string][]string{}
	for _, e := range events {
		if isEnd(e.Action) {
			ends[e.Test] = e.Action
		}

		switch {
		case e.Action == "output":
			logs[e.Test] = append(logs[e.Test], e.Output)
		case e.Action == "pass":
			r.passed++
		case e.Action == "skip":
			r.skips = append(r.skips, result{end.Package, e.Test, strings.Join(logs[e.Test], "")})
		case e.Action == "fail" && topLevel(e.Test) == e.Test:
			failed = append(failed, e.Test)
		}
	}

	if end.Action != "fail" {
		r.print(lastOf(logs[""]))
		return
	}

	// A test without an end was running when the package crashed.
	shown := slices.DeleteFunc(events, func(e event) bool {
		quiet := ends[e.Test] == "pass" || ends[e.Test] == "skip"
		return quiet && !isCrash(e) || isProgress(e)
	})
	r.print(logOf(shown, func(string) bool { return true }))

	if len(failed) == 0 || slices.ContainsFunc(shown, isCrash) || hasUnfinished(logs, ends) {
		r.failures = append(r.failures, result{pkg: end.Package})
		return
	}
	for _, test := range failed {
		log := logOf(shown, func(name string) bool { return topLevel(name) == test })
		r.failures = append(r.failures, result{end.Package, test, log})
	}
}

func (r *reader) print(text string) {
	if !r.verbose {
		io.WriteString(r.out, text)
	}
}

// logOf returns the output of some tests. A line names the test wherever the output of another one begins.
func logOf(events []event, wanted func(test string) bool) string {
	var log strings.Builder
	last := ""
	for _, e := range events {
		if e.Output == "" || !wanted(e.Test) {
			continue
		}

		if e.Test != last && e.Test != "" {
			log.WriteString("=== " + e.Test + "\n")
		}
		last = e.Test
		log.WriteString(e.Output)
	}
	return log.String()
}

func hasUnfinished(logs map[string][]string, ends map[string]string) bool {
	for test := range logs {
		if test != "" && ends[test] == "" {
			return true
		}
	}
	return false
}

func isCrash(e event) bool {
	return hasAnyPrefix(e.Output, "panic: ", "fatal error: ", "WARNING: DATA RACE")
}

func isProgress(e event) bool {
	return hasAnyPrefix(e.Output, "=== RUN ", "=== PAUSE ", "=== CONT ", "=== NAME ")
}

func hasAnyPrefix(text string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(text, prefix) })
}

func topLevel(test string) string {
	name, _, _ := strings.Cut(test, "/")
	return name
}

func lastOf(lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	return lines[len(lines)-1]
}
