// Package ui serves an agent's web page, which gets all its data from the local API (package api).
//
// The files are HTML, CSS and ES modules, served without a build step. They load nothing from other
// sites. To read the code, start at page/main.js.
package ui

import (
	"cmp"
	"embed"
	"io/fs"
	"net/http"
	"path"
)

//go:embed page
var files embed.FS

// policy is the Content-Security-Policy: the page can run only its own modules and use only its own
// API. Trusted types make it an error to parse text as HTML, so that text of other users cannot become
// markup.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// types maps file extensions to media types, so that they don't depend on the host's MIME tables.
var types = map[string]string{
	".html": "text/html; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".svg":  "image/svg+xml",
}

// Handler serves the page at / and its files below /page/. They contain no data of the agent.
func Handler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := cmp.Or(r.URL.Path[1:], "page/index.html")
		b, err := fs.ReadFile(files, name)
		if err != nil {
			http.Error(w, "the page has no such file", http.StatusNotFound)
			return
		}

		w.Header().Set("Content-Type", types[path.Ext(name)])
		w.Header().Set("Content-Security-Policy", policy)
		w.Write(b) // an error means that the browser is gone
	})
}
