//go:build integration && unix

package scenarios

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/tasks"
)

// projectCase is one command in a directory. had and meanwhile are steps of the user.
type projectCase struct {
	had, line, meanwhile string
	start                string // the current directory

	status     int
	says, want string
	trash      string // files that stay in the cache
}

func runProjectCases(t *testing.T, cases map[string]projectCase) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			inProjectPool(t, func(t *testing.T, p *projectPool) {
				p.edit(c.had)
				p.meanwhile = func() { p.edit(c.meanwhile) }
				want := cmp.Or(c.want, filesBelow(p.top))
				t.Chdir(cmp.Or(c.start, "."))

				p.says(c.status, c.line, c.says)
				p.wantFiles(want)

				trash := ""
				if bins, _ := filepath.Glob(filepath.Join(os.Getenv("XDG_CACHE_HOME"), "scagent", "projects", "removed", "*-*")); len(bins) > 0 {
					trash = bins[0]
				}
				if got := filesBelow(trash); got != c.trash {
					t.Errorf("the cache has %q, want %q", got, c.trash)
				}
			})
		})
	}
}

func TestProjectTravels(t *testing.T) {
	runProjectCases(t, map[string]projectCase{
		"with git, without bytecode":     {had: "write,a write,.git/HEAD write,d/__pycache__/x", line: "submit -project edit list", says: "[.git/HEAD= a= d/]"},
		"without git":                    {had: "write,a write,.git/HEAD", line: "submit -project -exclude .git edit list", says: "[a=]"},
		"with .git by -in":               {had: "write,a write,.git/HEAD", line: "submit -project -in .git -in a edit list", says: "[.git/HEAD= a=]"},
		"an excluded directory is empty": {had: "write,d/a", line: "submit -project -exclude d edit list", says: "[d/]"},
		"an input covers a file":         {had: "write,a,1 write,b,2", line: "submit -project -in b:a edit list", says: "[a=2 b=2]"},
		"each task gets its own input": {
			had: "write,d/a write,d/b", line: "map -project -exclude d -in {} edit append,{},+ list ::: d/a d/b",
			says: "[d/b=+]", want: "d/a=+ d/b=+",
		},
		"from a directory above": {
			had: "write,a write,x/b mkdir,s", start: "s", line: "submit -project-root .. -exclude x -in ../x/b edit append,../a,1 append,../x/b,2 write,c",
			want: "a=1 s/c= x/b=2",
		},
		"outputs begin at the start":       {had: "mkdir,s", start: "s", line: "submit -project-root .. -out c edit write,c write,d", want: "s/c="},
		"an output above the start":        {had: "mkdir,s", start: "s", line: "submit -out ../c -project-root .. edit write,../c", want: "c= s/"},
		"a setup may change its own files": {had: "write,a", line: "submit -project -setup append,a,S -setup-in a edit list", says: "[a=S]"},
		"the files of a setup stay":        {had: "write,a", line: "submit -project -setup write,lib edit append,a,+ list", says: "[a=+ lib=]", want: "a=+"},
	})
}

func TestProjectLosesNothing(t *testing.T) {
	const submit = "submit -project edit pause "

	runProjectCases(t, map[string]projectCase{
		"a removed file stays in the cache": {had: "write,a write,d/b,1", line: submit + "rm,d", want: "a=", trash: "d/b=1"},
		"an edit conflicts, and stops removals": {
			had: "write,a write,b", meanwhile: "write,a,mine", line: submit + "write,a,its rm,b write,c",
			status: 125, says: "version is in .scagent-conflicts/", want: "CONFLICT/a=its a=mine b= c=",
		},
		"an edited file is not removed":                  {had: "write,a write,b", meanwhile: "write,a,mine", line: submit + "rm,a rm,b", status: 125, want: "a=mine b="},
		"a new file here conflicts":                      {meanwhile: "write,a,mine", line: submit + "write,a,its", status: 125, want: "CONFLICT/a=its a=mine"},
		"a file that was removed here conflicts":         {had: "write,a", meanwhile: "rm,a", line: submit + "write,a,its", status: 125, want: "CONFLICT/a=its"},
		"an edit stays if the task wrote the sent bytes": {had: "write,a,1", meanwhile: "write,a,2", line: submit + "write,a,1", want: "a=2"},
		"a new mode here stays":                          {had: "write,a", meanwhile: "chmod,a,700", line: submit + "write,a,1", want: "a(700)=1"},
		"two tasks conflict":                             {line: "map -project -j 1 edit write,a,{} ::: 1 2", status: 125, says: "tasks wrote different contents", want: "CONFLICT/a=2 a=1"},
		"equal bytes do not":                             {line: "map -project edit write,a,1 write,{} ::: b c", want: "a=1 b= c="},
		"caches do not":                                  {line: "map -project -j 1 edit write,c/CACHEDIR.TAG write,c/v/a,{} ::: 1 2", want: "c/CACHEDIR.TAG= c/v/a=2"},
		"a replaced file that was not sent stays in the cache": {
			had: "write,d/a,1", line: "submit -project -exclude d edit write,d/a,2", want: "d/a=2", trash: "d/a=1",
		},
		"files that were not sent are not removed": {had: "write,d/a", line: "submit -project -exclude d edit rm,d", says: "kept directories"},
		"nothing goes through a link": {
			had: "mkdir,real", meanwhile: "link,d,real", line: submit + "write,d/a,1",
			status: 125, says: "symbolic link", want: "CONFLICT/d/a=1 d->real real/",
		},
		"nothing goes into .git":          {had: "write,a", line: submit + "write,.git/config,x rm,a", status: 125, says: ".git"},
		"a setting of git is dropped":     {had: "write,.git/config write,a", line: submit + "write,.git/config,x write,a,1", want: ".git/config= a=1"},
		"a stash fails":                   {had: "write,.git/refs/x write,a,mine", line: submit + "write,.git/refs/stash,x write,a", status: 1, says: "refs/stash"},
		"a moved branch fails":            {had: "write,.git/refs/heads/main", line: submit + "write,.git/refs/heads/main,x write,a", status: 1, says: ".git/refs/heads/main"},
		"a change of a sent .git fails":   {had: "write,.git/HEAD", line: "submit -project -in .git edit write,.git/HEAD,x write,a", status: 1, says: ".git/HEAD"},
		"its index may change":            {had: "write,.git/index", line: "submit -project -in .git edit write,.git/index,x write,a", want: ".git/index= a="},
		"a failed task changes nothing":   {had: "write,a", line: "submit -project -out b edit rm,a write,b fail", status: 1},
		"except for -out-always":          {had: "write,a", line: "submit -project -out-always b edit rm,a write,b write,c fail", status: 1, want: "a= b="},
		"changes above -project-max fail": {had: "write,a", line: "submit -project -project-max 1KiB edit rm,a large,b,x", status: 1, says: "a higher -project-max"},
		"-out removes nothing":            {had: "write,d/a", line: "map -project -out d edit rm,d/a write,d/{} write,e ::: b", want: "d/a= d/b="},
	})
}

func TestProjectRefusesWithRemedy(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("mkdir,data large,data/a,x write,b")

		for flags, remedy := range map[string]string{
			"-reuse":             "-in and -out",
			"-every 1h":          "use -git",
			"-dir /":             "remove -dir",
			"-git a/b":           "clone",
			"-all":               "-one",
			"-checkpoint c":      "-out",
			"-project-root /":    "root directory",
			"-project-root data": "choose a parent",
			"-in /etc/passwd":    "FILE:NAME",
			"-local -detach":     "scagent agent",
			"-project-max 1KiB":  "scagent submit -exclude /data -project -project-max 1KiB edit",
		} {
			p.says(125, "submit -project "+flags+" edit", remedy)
		}
		p.says(0, "submit -exclude /data -project -project-max 1KiB edit list", "[b= data/]")

		t.Setenv("HOME", p.top)
		p.says(125, "submit -project edit", "home directory")
	})
}

func TestDetachedProjectChangesItsDirectoryOnce(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,a write,b")
		p.run(0, "submit -detach -project edit append,a,+ rm,b")
		p.run(0, "wait last")

		t.Chdir(t.TempDir())
		p.says(1, "fetch last", "-out-dir")
		p.run(0, "fetch -out-dir copy last")
		if got := filesBelow("."); got != "copy/a=+" {
			t.Errorf("another directory gets %q, want copy/a=+", got)
		}
		p.wantFiles("a= b=")

		t.Chdir(p.top)
		p.run(0, "attach last")
		p.wantFiles("a=+")

		p.edit("write,a write,b")
		p.says(0, "fetch last", "were already applied")
		p.wantFiles("a= b=")
	})
}

func TestRetrySendsProjectOnlyIfAsked(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,a")
		p.run(1, "map -project edit append,{},+ ::: a b")

		p.edit("write,b")
		p.says(1, "retry -wait last", "retry with -project")
		p.run(0, "retry -wait -project last")
		p.wantFiles("a=+ b=+")

		p.run(1, "submit -project -out-always log edit write,log,bad fail")
		p.run(0, "retry -wait last -- edit write,log,good")
		p.wantFiles("a=+ b=+ log=good")

		p.run(1, "map -name old -project -joblog ../joblog edit append,{},+ ::: c")
		p.edit("write,c")
		p.run(0, "map -project -joblog ../joblog -resume-failed edit append,{},+ ::: c")
		p.says(125, "retry -wait -project old", "twice")
	})
}

func TestLaterJobGetsFilesOfProjectOnlyByIn(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,a,old write,b")
		p.run(0, "submit -detach -name first -project edit write,a,new")

		p.says(0, "submit -project -after first edit", "-in 'first:*'")
		p.says(0, "submit -project -after first -in first:* edit list", "[a=new b=]")

		p.run(0, "submit -project -after first -in first:* edit append,a,+")
		p.wantFiles("a=new+ b=")
	})
}

func TestResultsAreOlderThanUnseenEdits(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,source")
		p.meanwhile = func() { p.edit("write,edited") }
		p.run(0, "submit -project edit pause write,object pause write,program")

		var before time.Time
		for _, name := range []string{"source", "object", "program", "edited"} {
			info, err := os.Stat(name)
			p.must(err)
			if !info.ModTime().After(before) {
				t.Errorf("%s has the time %v, want one after %v", name, info.ModTime(), before)
			}
			before = info.ModTime()
		}
	})
}

func TestOwnOutputNeitherTravelsNorConflicts(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,a write,joblog")
		out, err := os.Create("out")
		p.must(err)
		defer out.Close()

		said := p.runOn("map -project -bar=false -joblog joblog edit list write,b write,out,{} ::: its", func(e *command.Env) {
			e.Stdout = out
			e.ErrTerminal = true
		})
		if !strings.Contains(said, `"out" receives this command's output`) {
			t.Errorf("a terminal shows %q, want where the task's version of out is", said)
		}

		p.edit("rm,joblog")
		p.wantFiles("CONFLICT/out=its a= b= out=[a=]\n")
	})
}

func TestGoProgramRunsJobInProject(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		t.Chdir(t.TempDir())
		jobs := p.Agent(submitter).Jobs()

		spec := agent.JobSpec{Task: tasks.Task{Argv: []string{"edit", "mv,a,b"}}, Project: &agent.Project{Dir: p.top}}
		job, err := jobs.Submit(t.Context(), spec)
		p.must(err)
		if _, err := jobs.Wait(t.Context(), job.Run); !errors.Is(err, agent.ErrJobFailed) {
			t.Fatalf("Wait = %v, want a failure for the missing file", err)
		}

		p.edit("write,a,1")
		err = jobs.Retry(t.Context(), job.Run, agent.RetrySpec{Project: true})
		p.must(err)
		_, err = jobs.Wait(t.Context(), job.Run)
		p.must(err)

		_, err = jobs.Fetch(t.Context(), job.Run, p.top)
		p.must(err)
		p.wantFiles("b=1")
	})
}

func TestNothingIsDroppedInSilence(t *testing.T) {
	runProjectCases(t, map[string]projectCase{
		"a file of a task that prints":         {line: "submit edit list write,a", says: "scagent submit -project edit list write,a"},
		"a changed file of a kept directory":   {had: "large,big,x write,d/a", line: "submit -in . edit append,d/a,+", says: "wrote d/a"},
		"where -project would rename an input": {had: "write,d/a", line: "submit -in d/a edit write,b", says: "scagent submit -out b -in d/a"},
		"numbered directories":                 {line: "map -out a edit write,a,{} ::: x", says: "numbered directories, such as 1/a", want: "1/a=x"},
		"old files":                            {had: "write,d/old", line: "submit -out d edit write,d/new", says: `didn't produce: "old"`, want: "d/new= d/old="},
		"a file that was not sent":             {had: "write,d/a", line: "submit edit append,d/a", status: 1, says: "d/a is a local file"},
		"an excluded file":                     {had: "write,d/a", line: "submit -project -exclude d edit append,d/a", status: 1, says: "scagent submit -in d/a -project"},
		"one file with two names":              {had: "write,a,1", line: "map -in . -in . -in {} edit list chmod,{},644 ::: a", says: "a=1"},
	})

	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,a,1")
		p.must(os.Truncate("a", 17<<20))
		in, err := os.Open("a")
		p.must(err)
		defer in.Close()

		if said := p.runOn("submit -all edit", func(e *command.Env) { e.Stdin = in }); !strings.Contains(said, "scagent submit -stdin -all edit") {
			t.Errorf("with a large file on standard input, submit says %q, want a line with -stdin", said)
		}
	})
}
