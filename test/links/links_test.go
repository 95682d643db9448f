package links

import (
	"io/fs"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var project = os.DirFS("../..")

// readFiles returns the contents of the project's files with one of the endings, by path.
func readFiles(t *testing.T, endings ...string) map[string][]byte {
	t.Helper()
	files := make(map[string][]byte)

	err := fs.WalkDir(project, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && isForeign(name):
			return fs.SkipDir
		case entry.Type().IsRegular() && slices.Contains(endings, path.Ext(name)):
			files[name], err = fs.ReadFile(project, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// isForeign reports whether a directory has no text of the project's own.
func isForeign(dir string) bool {
	return dir == "docs/examples/site/pages" || slices.Contains([]string{".git", ".generated", "node_modules", "testdata", "dist"}, path.Base(dir))
}

func readManual(t *testing.T) map[string]page {
	t.Helper()
	pages := make(map[string]page)
	for name, source := range readFiles(t, ".md") {
		pages[name] = parsePage(source)
	}

	if len(pages["README.md"].links) == 0 {
		t.Fatal("the README was not found, or has no links")
	}
	return pages
}

// resolve returns the file and the anchor of a link on a page. local is false for a link to another site.
func resolve(t *testing.T, from, link string) (file, anchor string, local bool) {
	t.Helper()
	u, err := url.Parse(link)
	switch {
	case err != nil:
		t.Errorf("%s: %v", from, err)
		return "", "", false
	case u.Scheme != "":
		return "", "", false
	case u.Path == "":
		return from, u.Fragment, true
	}
	return path.Join(path.Dir(from), u.Path), u.Fragment, true
}

func checkTarget(t *testing.T, pages map[string]page, from, file, anchor string) {
	t.Helper()
	if _, err := fs.Stat(project, file); err != nil {
		t.Errorf("%s refers to %s, which does not exist", from, file)
	} else if anchor != "" && !slices.Contains(pages[file].anchors, anchor) {
		t.Errorf("%s refers to %s#%s, and that page has no such heading", from, file, anchor)
	}
}

func TestLinksOfTheManualHaveTargets(t *testing.T) {
	pages := readManual(t)
	for name, p := range pages {
		for _, link := range p.links {
			if file, anchor, local := resolve(t, name, link); local {
				checkTarget(t, pages, name, file, anchor)
			}
		}
	}
}

// pageReference matches the path of a page in a comment, a message or a help text.
var pageReference = regexp.MustCompile(`\b(docs/(?:getting-started|upgrade-notes|(?:guide|operate|reference|internals)/[a-z-]+)\.md)(?:#([a-z0-9-]+))?`)

func TestPagesThatTheCodeNamesExist(t *testing.T) {
	pages := readManual(t)
	for name, source := range readFiles(t, ".go", ".txt", ".sh", ".js", ".service") {
		for _, match := range pageReference.FindAllStringSubmatch(string(source), -1) {
			file, anchor := match[1], match[2]
			checkTarget(t, pages, name, file, anchor)
		}
	}
}

func TestReadmeLeadsToEveryPage(t *testing.T) {
	pages := readManual(t)

	reached := make(map[string]bool)
	var visit func(name string)
	visit = func(name string) {
		if reached[name] {
			return
		}
		reached[name] = true

		for _, link := range pages[name].links {
			file, _, _ := resolve(t, name, link)
			visit(file)
		}
	}
	visit("README.md")

	for name := range pages {
		if strings.HasPrefix(name, "docs/") && !reached[name] {
			t.Errorf("no link leads to %s", name)
		}
	}
}
