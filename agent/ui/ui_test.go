package ui

import (
	"io/fs"
	"net/http/httptest"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func get(t *testing.T, target string) *httptest.ResponseRecorder {
	t.Helper()
	w := httptest.NewRecorder()
	Handler().ServeHTTP(w, httptest.NewRequest("GET", target, nil))
	return w
}

// maxBytes is how large the page may be, all files together.
const maxBytes = 164_000

func TestFiles(t *testing.T) {
	index := get(t, "/").Body.String()
	modules := regexp.MustCompile(`(?m)^import .* from '\./(.*)';$`)
	// What the first view imports is named in index.html, so that it is loaded at once.
	for todo, i := []string{"main.js"}, 0; i < len(todo); i++ {
		for _, m := range modules.FindAllStringSubmatch(get(t, "/page/"+todo[i]).Body.String(), -1) {
			if !strings.Contains(index, `"page/`+m[1]+`"`) {
				t.Errorf("%s is imported by %s and not named in index.html", m[1], todo[i])
			} else if !slices.Contains(todo, m[1]) {
				todo = append(todo, m[1])
			}
		}
	}
	total := 0
	err := fs.WalkDir(files, "page", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		w := get(t, "/"+name)
		text := w.Body.String()
		total += len(text)
		if w.Code != 200 || w.Header().Get("Content-Type") == "" || w.Header().Get("Content-Security-Policy") != policy {
			t.Errorf("%s is answered %d with %v", name, w.Code, w.Header())
		}
		for _, bad := range []string{"innerHTML", "outerHTML", "insertAdjacentHTML", "document.write", "eval(", "new Function", "setAttribute('style", " style=", " onclick=\""} {
			if strings.Contains(text, bad) {
				t.Errorf("%s has %q", name, bad)
			}
		}
		if url := regexp.MustCompile(`(https?:)?//[a-z0-9-]+\.[a-z]+`).FindString(strings.ReplaceAll(text, "http://www.w3.org/2000/svg", "")); url != "" {
			t.Errorf("%s names %s; the page loads nothing from elsewhere", name, url)
		}
		if address := regexp.MustCompile("['\"`]/(v1|page)/").FindString(text); address != "" {
			t.Errorf("%s has %s; want relative addresses, which work below a prefix", name, address)
		}
		for _, m := range modules.FindAllStringSubmatch(text, -1) {
			if _, err := fs.Stat(files, path.Join("page", m[1])); err != nil {
				t.Errorf("%s imports %s: %v", name, m[1], err)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if total > maxBytes {
		t.Errorf("the page has %d bytes, want at most %d", total, maxBytes)
	}
	t.Logf("%d bytes", total)
}

func TestModulesImportInNoCircle(t *testing.T) {
	imports := regexp.MustCompile(`(?:from |import\()'\./(.*?)'`)
	checked := map[string]bool{}
	var check func(chain []string)
	check = func(chain []string) {
		name := chain[len(chain)-1]
		if slices.Index(chain, name) < len(chain)-1 {
			t.Fatalf("the imports make a circle: %s", strings.Join(chain, ", "))
		}
		if !checked[name] {
			for _, m := range imports.FindAllStringSubmatch(get(t, "/page/"+name).Body.String(), -1) {
				check(append(chain, m[1]))
			}
		}
		checked[name] = true
	}
	check([]string{"main.js"})
	if all, _ := fs.Glob(files, "page/*.js"); len(all) != len(checked) {
		t.Errorf("main.js leads to %d modules, want all of %v", len(checked), all)
	}
}

func TestNothingElseIsServed(t *testing.T) {
	for _, target := range []string{"/page", "/page/", "/page/none.js", "/ui.go", "/page/../ui.go", "/page/%2e%2e/ui.go", "/page/..%5cui.go", "//etc/passwd"} {
		r := httptest.NewRequest("GET", "/", nil)
		r.URL.Path = strings.NewReplacer("%2e", ".", "%5c", `\`).Replace(target)
		w := httptest.NewRecorder()
		if Handler().ServeHTTP(w, r); w.Code != 404 {
			t.Errorf("GET %s is answered %d, want 404", target, w.Code)
		}
	}
}
