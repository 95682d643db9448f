//go:build integration

package scenarios

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// advisoryFields says for each advisory field of a cause whether it warns of wrong data.
var advisoryFields = map[string]bool{
	"SetupWarning":   true,
	"Omission":       true,
	"MissingProgram": true,
	"NotFound":       true,
	"BashSyntax":     true,
	"UnfinishedFile": true,
	"MissedPaths":    true,
	"DoubtfulInput":  true,

	"DiscardedFile":    false,
	"StrayFile":        false,
	"MissingOutputDir": false,
	"NoProjectPath":    false,
	"NotReusable":      false,
	"ProgramInHome":    false,
	"MissingVariables": false,
}

// factualFields give no notice for one task. They explain its failure, are fields of status, or enter the summary of a job.
var factualFields = []string{
	"Code", "Program", "Image", "WithoutEntrypoint", "FilesDroppedOn", "Blob", "Behind",
	"KeptSeconds", "NotKept", "NoMemoryLimit",
	"NotReused", "FilesAtSubmitter", "Builds", "ReadOfferedInput",
	"FailedOn", "FailedOtherwiseOn", "PrepareError",
	"JoinedOutput", "ProjectPathReason", "ProjectPathFile", "ProjectPathExposed", // details of advisory fields
}

func TestEachFieldOfCauseIsClassed(t *testing.T) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[tasks.Cause]()) {
		if _, isAdvisory := advisoryFields[field.Name]; isAdvisory == slices.Contains(factualFields, field.Name) {
			t.Errorf("Cause.%s must be in either advisoryFields or factualFields", field.Name)
		}
	}
}

func TestEachNoticeReachesEachCommand(t *testing.T) {
	const mark = "/bin/sh" // a program of this host

	for field, warnsOfData := range advisoryFields {
		t.Run(field, func(t *testing.T) {
			suite.ThoroughUnless(t, field == "NotFound" || field == "StrayFile")

			inProjectPool(t, func(t *testing.T, p *projectPool) {
				p.success.Cause = &tasks.Cause{}
				reflect.ValueOf(p.success.Cause).Elem().FieldByName(field).SetString(mark)
				if field == "Omission" || field == "SetupWarning" {
					p.success.Text = mark
				}

				if field == "MissedPaths" {
					p.success.Cause.MissedPaths = "digest\n/bin/\tsh"
				}

				check := func(reader, said string, isWanted bool) {
					lines := slices.DeleteFunc(strings.Split(said, "\n"), func(line string) bool { return !strings.Contains(line, mark) })
					if times := len(lines); times > 1 || isWanted != (times == 1) {
						t.Errorf("%s prints %q; want the notice: %v", reader, said, isWanted)
					}
				}

				id := p.runDetached("-out a", "write,a")
				for _, line := range []string{
					"submit -out a edit write,a", "submit -json edit", "map edit ::: list",
					"wait " + id, "logs " + id, "attach " + id, "fetch " + id,
				} {
					quiet := strings.Replace(line, " ", " -q ", 1)
					check(line, p.line("%s", line).stderr, true)
					check(quiet, p.line("%s", quiet).stderr, warnsOfData)
				}

				p.run(1, "submit -project edit append,later")
				p.edit("write,later")
				check("retry -q", p.line("retry -q -wait -project last").stderr, warnsOfData)

				check("status", p.line("status %s", id).stdout, true)
				check("status -json", p.line("status -json %s", id).stderr, warnsOfData)
				check("calls", p.call(nil, "", "").stderr, field != "NoProjectPath") // it asks the workers beforehand
			})
		})
	}
}

func TestDoubtfulSuccessSavesWhatItReplaces(t *testing.T) {
	for _, flags := range []string{"-project", "-out a"} {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			p.run(0, "submit %s edit write,a,yesterday", flags)

			said := p.says(0, "submit -q "+flags+" edit lack,/bin/sh write,a", "/bin/sh is missing")
			_, bin, _ := strings.Cut(said, "for 7 days in ")
			bin, _, _ = strings.Cut(bin, "\n")
			if old, _ := os.ReadFile(bin + "/a"); string(old) != "yesterday" {
				t.Errorf("with %s, the saved file has %q after %q", flags, old, said)
			}
			p.wantFiles("a=")

			p.saysNothing("fetch -q " + p.runDetached(flags, "lack,absent-here-too write,a,today"))
		})
	}
}

func TestReuseRepeatsDoubtAndKeepsNoEmptyResult(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		for contents, want := range map[string]int{"": 2, "x": 1} {
			runs := 0
			p.meanwhile = func() { runs++ }

			for range 2 {
				p.says(0, "submit -q -reuse -out a edit pause lack,/bin/sh write,a,"+contents, "/bin/sh is missing")
			}
			if runs != want {
				t.Errorf("the task with the result %q has run %d times, want %d", contents, runs, want)
			}
		}
	})
}

func TestNoticeOfFailureOmitsHiddenFilesAndCaches(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,old/CACHEDIR.TAG")
		const line = "submit -project edit write,d/.state/x write,old/x write,new/CACHEDIR.TAG write,new/A "

		p.says(1, line+"write,log fail", `changes to "log" weren't applied`)
		if said := p.run(1, line+"fail"); strings.Contains(said, "its changes") {
			t.Errorf("submit prints %q", said)
		}
	})
}
