package policy

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestImagesDecideWhichTasksRun(t *testing.T) {
	image := &tasks.Image{Name: "app"}
	for _, c := range []struct {
		name            string
		task            tasks.Task
		refuse, require string // the codes of the refusals
	}{
		{"command", tasks.Task{Kind: tasks.Command}, "", ImageRequired},
		{"file", tasks.Task{Kind: tasks.File}, "", ImageRequired},
		{"repository", tasks.Task{Kind: tasks.Git}, "", ImageRequired},
		{"setup", tasks.Task{Kind: tasks.Command, Setup: &tasks.Setup{Line: "true"}}, "", ImageRequired},
		{"shipped program", tasks.Task{Kind: tasks.Function, Added: tasks.Added{Ship: tasks.Platform}}, "", ImageRequired},
		{"image", tasks.Task{Kind: tasks.Command, Image: image}, ImageNotAllowed, ""},
		{"image and directory", tasks.Task{Kind: tasks.Command, Image: image, Dir: "/"}, ImageNotAllowed, ImageRequired},
		{"script", tasks.Task{Kind: tasks.JS}, "", ""},
		{"function", tasks.Task{Kind: tasks.Function}, "", ""},
	} {
		for images, want := range map[string]string{AllowImages: "", RefuseImages: c.refuse, RequireImages: c.require} {
			p := Policy{Images: images}
			refusal := &Refusal{}
			errors.As(p.Check(&c.task), &refusal)
			if refusal.Code != want {
				t.Errorf("%s with %s: refusal %q, want %q", c.name, images, refusal.Code, want)
			}
		}
	}
}

func TestRequireRejectsSettingsThatOpenTheHost(t *testing.T) {
	for text, want := range map[string]string{
		`{"images": "required"}`:                                "expected allow, refuse or require",
		`{"images": "require", "git": {"schemes": ["ssh"]}}`:    "git: the scheme ssh",
		`{"images": "require", "git": {"schemes": ["file"]}}`:   "git: the scheme file",
		`{"images": "require", "git": {"credentials": "pass"}}`: "git: credentials",
		`{"images": "require", "dirs": ["/srv"]}`:               "dirs",
	} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Parse(%s) = %v, want an error with %q", text, err, want)
		}
	}
}

func TestRequireClonesOnlyAnonymously(t *testing.T) {
	p := Policy{Images: RequireImages}
	if got := p.GitSchemes(); !slices.Equal(got, []string{"https", "http", "git"}) {
		t.Errorf("GitSchemes() = %q, want https, http and git", got)
	}
}
