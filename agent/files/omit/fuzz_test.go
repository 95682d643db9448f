package omit

import (
	"io/fs"
	"reflect"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzRecord checks that a record survives a round trip, or says that it is incomplete.
func FuzzRecord(f *testing.F) {
	f.Add("exclude=%2A.o&exclude=a/b&gitignore=1&links=keep&dir=.&placed=a/b&relative")
	f.Add("exclude=%zz&incomplete")

	f.Fuzz(func(t *testing.T, s string) {
		r := ParseRecord(s)
		again := ParseRecord(r.String())
		mayBeCut := len(s) > api.MaxPackingBytes/4 && !again.Complete
		if !mayBeCut && !reflect.DeepEqual(r, again) {
			t.Errorf("%+v came back as %+v", r, again)
		}
	})
}

// FuzzPattern checks that a quoted path excludes the file with that path.
func FuzzPattern(f *testing.F) {
	f.Add("a/[b]*")
	f.Add("app/data/**")
	dir := Dir{Path: f.TempDir(), Name: "app"}

	f.Fuzz(func(t *testing.T, name string) {
		bounds.Input(t, name)
		defer bounds.Check(t)()

		if tasks.CheckPath(name) != nil || !fs.ValidPath(name+"/file") {
			return
		}

		quoted := PatternQuoter.Replace(name)
		p := pattern{text: quoted, paths: pathsIn(dir, quoted)}
		if err := CheckPatterns([]string{quoted}); err != nil || !p.matches(name) {
			t.Errorf("%q does not exclude %q: %v", quoted, name, err)
		}
	})
}
