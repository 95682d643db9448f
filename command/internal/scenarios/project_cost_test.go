//go:build integration && unix

package scenarios

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
)

const costNotice = "each worker must receive the whole project"

// makePhotos makes files that have 18 MiB together.
func makePhotos(t *testing.T, names string) {
	t.Helper()

	all := strings.Fields(names)
	for _, name := range all {
		if err := applyStep(".", "write,"+name); err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(name, int64(18<<20/len(all))); err != nil {
			t.Fatal(err)
		}
	}
}

func TestMapSuggestsLineForInputsThatFillProject(t *testing.T) {
	const nested = "p/a/1.png p/a/2.png p/b/3.png p/b/4.png"
	const flat = "p/1 p/2 p/3 p/4"

	for name, c := range map[string]struct {
		photos, had, start string
		args               string // PHOTOS stands for the photos
		want               string // the end of the notice; empty: there is none
	}{
		"nested directories": {photos: nested, args: "-project x ::: PHOTOS", want: "map -exclude p -in '{}' -dry-run -project x ::: p/*/*.png"},
		"several directories": {
			photos: "a/1 a/2 a/3 a/4 b/1 b/2 b/3 b/4", had: "write,c/1", args: "-project x ::: PHOTOS",
			want: "map -exclude a -exclude b -in '{}' -dry-run -project x ::: a/* b/*",
		},
		"the top directory": {
			photos: "1.png 2.png 3.png 4.png", had: "write,run.sh write,icons/a.png write,.hidden", args: "-project x ::: PHOTOS",
			want: "map -exclude '/*.png' -in '{}' -dry-run -project x ::: *.png",
		},
		"a script beside a suffix": {photos: nested, had: "write,p/run.sh", args: "-project p/run.sh ::: PHOTOS", want: "map -exclude '/p/**/*.png' -in '{}' -dry"},
		"a script and no suffix": {
			photos: flat, had: "write,p/run", args: "-project p/run ::: PHOTOS",
			want: "map -exclude p -in p/run -in '{}' -dry-run -project p/run ::: p/1 p/2 p/3 p/4",
		},
		"the script of -file": {photos: flat, had: "write,p/run,true", args: "-project -file p/run ::: PHOTOS", want: "map -exclude p -in '{}' -dry"},
		"an input that all tasks read": {
			photos: flat, had: "write,p/0", args: "-project cmp p/0 {} ::: p/0 PHOTOS", want: "map -exclude p -in p/0 -in '{}' -dry",
		},
		"an empty directory for results":  {photos: nested, had: "mkdir,p/out", args: "-project x ::: PHOTOS", want: "map -exclude '/p/**/*.png' -in"},
		"a deeper directory of that name": {photos: flat, had: "write,src/p/code", args: "-project x ::: PHOTOS", want: "map -exclude /p -in"},
		"directories as inputs":           {photos: nested, args: "-project x ::: p/a p/b", want: "map -exclude p -in '{}' -dry-run -project x ::: p/a p/b"},
		"a directory above": {
			photos: flat, had: "mkdir,s", start: "s", args: "-project-root .. x ::: ../p/1 ../p/2 ../p/3 ../p/4",
			want: "map -exclude p -in '{}' -dry-run -project-root .. x ::: ../p/*",
		},
		"a start among the inputs": {photos: "p/1.png p/2.png", start: "p", args: "-project-root .. x ::: 1.png 2.png", want: "map -exclude '/p/*.png' -in"},
		"two lists":                {photos: flat, args: "-project x {2} {1} ::: 50 75 ::: PHOTOS", want: "map -exclude p -in '{2}' -dry-run -project x '{2}' '{1}' ::: 50 75 ::: p/*"},
		"another replacement":      {photos: flat, args: "-project -I @ x @ ::: PHOTOS", want: "map -exclude p -in @ -dry"},
		"a list in a file":         {photos: "p/1", had: "write,list,p/1", args: "-project x :::: list", want: "map -exclude p -in '{}' -dry-run -project x :::: list"},
		"an order of the user":     {photos: flat, args: "-project x ::: p/4 p/1 p/2 p/3", want: "x ::: p/4 p/1 p/2 p/3"},
		"quotes in a name":         {photos: "it's/1 it's/2 it's/3 it's/4", args: "-project x ::: PHOTOS", want: `-exclude 'it'\''s' -in '{}' -dry-run -project x ::: 'it'\''s'/*`},
		"only -in is given":        {photos: flat, args: "-project -in {} x ::: PHOTOS", want: "map -exclude p -dry-run -project -in '{}' x"},
		"a variable has the input": {photos: flat, args: "-project -env A={} x ::: PHOTOS", want: "skip the inputs with -exclude"},

		"both flags are given":   {photos: flat, args: "-project -exclude p -in {} x ::: PHOTOS"},
		"a private agent":        {photos: flat, args: "-project -local x ::: PHOTOS"},
		"a few of the files":     {photos: flat, args: "-project x ::: p/1"},
		"an input is not a file": {photos: flat, args: "-project x ::: PHOTOS other"},
		"without a project":      {photos: flat, args: "x ::: PHOTOS"},
	} {
		t.Run(name, func(t *testing.T) {
			inProjectPool(t, func(t *testing.T, p *projectPool) {
				makePhotos(t, c.photos)
				p.edit(c.had)
				t.Chdir(filepath.Join(p.top, c.start))

				line := "map -dry-run " + strings.ReplaceAll(c.args, "PHOTOS", c.photos)
				said := p.runOn(line, func(*command.Env) {})
				if strings.Contains(said, costNotice) != (c.want != "") || !strings.Contains(said, c.want) {
					t.Errorf("scagent %s says %q, want %q", line, said, c.want)
				}
			})
		})
	}
}

func TestCostNoticeLeavesStandardInputToTasks(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		makePhotos(t, "p/1")
		p.edit("write,list,p/1")

		list, err := os.Open("list")
		p.must(err)
		defer list.Close()

		var printed strings.Builder
		said := p.runOn("map -dry-run -project x", func(e *command.Env) {
			e.Stdin = list
			e.Stdout = &printed
		})
		if !strings.Contains(said, "and the same standard input") || printed.String() != "x p/1\n" {
			t.Errorf("map says %q and prints %q, want the notice and the line of one task", said, printed.String())
		}
	})
}

func TestSuggestedLineChangesInputsInPlace(t *testing.T) {
	for name, photos := range map[string]string{"a directory": "p/1 p/2", "a pattern": "p/a/1.png p/b/2.png"} {
		t.Run(name, func(t *testing.T) {
			inProjectPool(t, func(t *testing.T, p *projectPool) {
				makePhotos(t, photos)
				p.edit("write,p/script")

				said := p.runOn("map -dry-run -project edit append,p/script, append,{},+ ::: "+photos, func(*command.Env) {})
				_, line, _ := strings.Cut(said, "\nscagent:   scagent ")
				line = strings.NewReplacer("'", "", "-dry-run ", "", "\n", "").Replace(line)

				if said := p.run(0, "%s", line); strings.Contains(said, costNotice) {
					t.Errorf("scagent %s says %q, want no notice", line, said)
				}
				for name := range strings.FieldsSeq(photos) {
					if text, _ := os.ReadFile(name); len(text) != 9<<20+1 {
						t.Errorf("after scagent %s, %s has %d bytes, want one more than 9 MiB", line, name, len(text))
					}
				}
			})
		})
	}
}
