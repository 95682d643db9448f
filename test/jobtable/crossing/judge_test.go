//go:build integration && unix

package crossing

import (
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
)

// checkOutput compares what a command has printed of some tasks with the local run.
func (w *world) checkOutput(a answer, tasks []string) {
	r := a.read(w.isPrefixed(a))

	jumpCount := 0
	for _, task := range w.want.tasks {
		for _, stream := range []string{"stdout", "stderr", "value"} {
			from := source{task, stream}
			jumps, stray := compareLines(r.output[from], w.want.output[from])
			r.stray = append(r.stray, stray...)
			jumpCount += len(jumps)

			if slices.Contains(tasks, task) {
				w.report(a, from, jumps...)
			}
		}
	}

	// A jump may break a line on each of its sides.
	if len(r.stray) > 2*jumpCount {
		w.report(a, source{}, finding{symptom: strayOutput, detail: fmt.Sprintf("%d lines, first %.80q", len(r.stray), r.stray[0])})
	}
	if a.behindBar {
		w.report(a, source{}, finding{symptom: garbledBar, detail: "output continues its line"})
	}
	if !w.isInOrder(a, r.order) {
		w.report(a, source{}, finding{symptom: wrongOrder, detail: fmt.Sprint(r.order)})
	}
}

func (w *world) report(a answer, from source, found ...finding) {
	for _, f := range found {
		f.command = a
		f.source = from
		w.findings = append(w.findings, f)
	}
}

func (w *world) isPrefixed(a answer) bool {
	return w.onEachWorker && !slices.ContainsFunc([]string{"-no-prefix", "-fold", "-json", "-json-stream"}, a.has)
}

// isLive reports whether a command prints output before it knows that the attempt counts.
func (a answer) isLive() bool {
	switch a.args[0] {
	case "submit":
		return !slices.ContainsFunc([]string{"-group", "-fold", "-json", "-json-stream"}, a.has)
	case "attach":
		return a.isOfSubmit
	case "retry":
		return true
	}
	return a.has("-lb") || a.has("-f")
}

func (w *world) isInOrder(a answer, order []string) bool {
	switch {
	case a.has("attach") && w.hasAny("-k"):
		return slices.IsSorted(order)
	case a.isLive() || w.hasResumedFailures():
		return true
	case a.has("-k"):
		return slices.IsSorted(order)
	}

	distinct := slices.Compact(slices.Sorted(slices.Values(order)))
	return len(distinct) == len(order)
}

// checkJoblog wants one row of success for each task.
func (w *world) checkJoblog() {
	if !w.hasAny("-joblog") {
		return
	}

	succeeded, _ := readJoblog()
	if !slices.Equal(succeeded, w.want.tasks) {
		w.findings = append(w.findings, finding{symptom: wrongJoblog, detail: fmt.Sprint("it has successes of the tasks ", succeeded)})
	}
}

func readJoblog() (succeeded, failed []string) {
	const number, status, signal = 0, 6, 7

	text, _ := os.ReadFile("joblog") // without it there are no rows
	for line := range strings.Lines(string(text)) {
		switch cells := strings.Split(line, "\t"); {
		case len(cells) <= signal || cells[number] == "Seq":
		case cells[status] == "0" && cells[signal] == "0":
			succeeded = append(succeeded, cells[number])
		default:
			failed = append(failed, cells[number])
		}
	}

	slices.Sort(succeeded)
	return succeeded, failed
}

// hasResumedFailures reports whether the output begins with that of a command in which tasks have failed.
func (w *world) hasResumedFailures() bool {
	_, failed := readJoblog()
	return w.resumed != nil && len(failed) > 0
}

// checkStarts compares the inputs of each program that has succeeded.
func (w *world) checkStarts() {
	for _, s := range w.ledger.allStarts() {
		if s.task == earlierTask {
			continue
		}

		if w.inProject && w.begunAgain { // the results of the first try travel too
			maps.DeleteFunc(s.given, func(name string, _ entry) bool {
				_, isInput := w.want.given[s.task][name]
				return !isInput
			})
		}
		if s.given != nil {
			w.findings = append(w.findings, compareTrees(wrongInput, s.task, s.given, w.want.given[s.task])...)
		}
		if w.onlyWorker != "" && s.worker != w.onlyWorker {
			w.findings = append(w.findings, finding{symptom: wrongWorker, detail: s.worker})
		}
	}
}

func (w *world) checkFiles() {
	got := value(readTree(w.dir))
	delete(got, "joblog")

	// The contents of a misplaced file are compared too.
	for name, e := range maps.Clone(got) {
		proper := path.Join(w.outDir, name)
		if _, wanted := w.want.files[proper]; wanted && proper != name {
			w.findings = append(w.findings, finding{symptom: misplacedFile, path: name, got: e})
			got.add(proper, e)
			delete(got, name)
		}
	}

	w.findings = append(w.findings, compareTrees(wrongFile, "", got, w.want.files)...)
}

// judge sorts all findings. failed is the command at which the user has given up, or nil.
func (w *world) judge(failed *answer) verdict {
	if r := w.refusal(); r != nil {
		return w.judgeRefusal(r, failed)
	}

	v := verdict{Struck: w.struck.Load(), Compared: failed == nil}
	if w.excuse != "" {
		v.Excuses = append(v.Excuses, w.excuse)
	}

	w.checkStarts()
	if failed == nil {
		w.checkFiles()
	} else {
		w.report(*failed, source{}, finding{symptom: failedCommand, detail: "it " + failed.ending()})
	}

	for _, f := range w.findings {
		if reason := w.toleranceFor(f); reason != "" {
			v.Excuses = append(v.Excuses, reason)
		} else if fault := w.knownFaultFor(f); fault != "" {
			narrate("known: %v", f)
			v.Known = append(v.Known, fault)
		} else {
			v.Faults = append(v.Faults, f.String())
		}
	}
	return v
}

func (w *world) judgeRefusal(r *refusal, failed *answer) verdict {
	hasRun := w.ledger.has(func(s start) bool { return s.task != earlierTask })
	if hasRun || failed == nil || !w.isListedRefusal(*failed) {
		return verdict{Faults: []string{"want a refusal that names its flag, because " + r.reason}}
	}
	return verdict{Refusal: r.reason}
}
