//go:build unix

package policy

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestListsDecideWhichDirectoriesAreMounted(t *testing.T) {
	const listed = `{"images": "require", "mounts": ["/srv/data"]}`
	for _, c := range []struct {
		policy, dir string
		allowed     bool
	}{
		{`{}`, "/srv", true},
		{`{"dirs": ["/srv"]}`, "/srv/data", true},
		{`{"dirs": ["/srv"]}`, "/home", false},
		{`{"dirs": ["/srv"], "mounts": ["/home"]}`, "/home", false},
		{`{"mounts": ["/home"]}`, "/srv", false},
		{`{"images": "require"}`, "/srv", false},
		{`{"images": "require", "mounts": []}`, "/srv", false},
		{listed, "/srv/data", true},
		{listed, "/srv/data/a/", true},
		{listed, "/srv/database", false},
		{listed, "/srv/data/..", false},
	} {
		p, err := Parse([]byte(c.policy))
		if err != nil {
			t.Fatal(err)
		}

		var refusal *Refusal
		_, err = p.ResolveMount(c.dir)
		if errors.As(err, &refusal) == c.allowed {
			t.Errorf("mount of %s with %s: %v, want allowed = %t", c.dir, c.policy, err, c.allowed)
		}
	}
}

func TestListedLinkAllowsMountsOfItsTarget(t *testing.T) {
	data := resolveLinks(t.TempDir())
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(data, link); err != nil {
		t.Fatal(err)
	}

	p := Policy{Mounts: []string{link}}
	if got, err := p.ResolveMount(link); got != data {
		t.Errorf("ResolveMount = %q, %v; want %q", got, err, data)
	}

	if err := os.Symlink("..", data+"/up"); err != nil {
		t.Fatal(err)
	}
	if _, err := p.ResolveMount(link + "/up"); err == nil {
		t.Error("the directory above the target is allowed")
	}
}

func TestMistakesInMountsAreNamed(t *testing.T) {
	if _, err := Parse([]byte(`{"mounts": ["data"]}`)); err == nil {
		t.Error("a relative path is accepted")
	}

	for images, want := range map[string]int{"": 1, RequireImages: 0} {
		if got := Warnings(&Policy{Images: images, Mounts: []string{}}); len(got) != want {
			t.Errorf("an empty list with images %q has the warnings %q, want %d", images, got, want)
		}
	}
}
