package server

import (
	"encoding/json"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
)

// parameter is a parameter of an operation, or a reference to one.
type parameter struct {
	Ref      string `json:"$ref"`
	Name, In string
}

// operation has the parts of an operation that the table of routes determines.
type operation struct {
	Parameters []parameter
	Security   *[]any // nil: the token is needed
}

// query returns the sorted names of the query parameters. shared has the targets of references.
func (o operation) query(shared map[string]parameter) []string {
	var names []string
	for _, p := range o.Parameters {
		if p.Ref != "" {
			p = shared[path.Base(p.Ref)]
		}
		if p.In == "query" {
			names = append(names, p.Name)
		}
	}

	slices.Sort(names)
	return names
}

func TestOpenAPIHasEachRouteWithItsParameters(t *testing.T) {
	var doc struct {
		Paths      map[string]map[string]operation
		Components struct{ Parameters map[string]parameter }
	}
	if err := json.Unmarshal([]byte(openAPIDocument), &doc); err != nil {
		t.Fatalf("openapi.json: %v", err)
	}

	h := &handler{o: Options{Page: http.NotFoundHandler()}}
	for _, r := range h.routes() {
		pattern := strings.TrimSuffix(r.pattern, "{$}")
		method := strings.ToLower(r.method)
		o, described := doc.Paths[pattern][method]
		if !described {
			t.Errorf("openapi.json does not describe %s %s; add it to paths", r.method, pattern)
			continue
		}
		delete(doc.Paths[pattern], method)

		got := o.query(doc.Components.Parameters)
		want := slices.Sorted(slices.Values(r.params))
		if !slices.Equal(got, want) {
			t.Errorf("%s %s has the parameters %q in openapi.json; want %q", r.method, pattern, got, want)
		}

		describedAsOpen := o.Security != nil
		if describedAsOpen != h.isOpen(pattern) {
			t.Errorf("%s %s needs no token: openapi.json says %t; want %t", r.method, pattern, describedAsOpen, !describedAsOpen)
		}
	}

	for pattern, methods := range doc.Paths {
		for method := range methods {
			t.Errorf("openapi.json describes %s %s, which is not a route", strings.ToUpper(method), pattern)
		}
	}
}
