package page

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

// expectErrors allows errors in the console that contain one of the texts. Chromium logs each failed request there.
func (p *tab) expectErrors(texts ...string) { p.expected = append(p.expected, texts...) }

// checkConsole fails the test for each unexpected error in the console.
func (p *tab) checkConsole() {
	list, err := p.b.ConsoleErrors()
	if err != nil {
		p.t.Errorf("read the console: %v", err)
	}

	for _, line := range slices.Compact(list) {
		if !slices.ContainsFunc(p.expected, func(text string) bool { return strings.Contains(line, text) }) {
			p.t.Errorf("error in the console: %s", line)
		}
	}
}

func TestBrowsersReportErrorsInTheConsole(t *testing.T) {
	t.Run("Chromium", func(t *testing.T) { checkReportedErrors(t, Open) })
	t.Run("Firefox", func(t *testing.T) { checkReportedErrors(t, OpenFirefox) })
}

func checkReportedErrors(t *testing.T, open func(context.Context) (*Browser, error)) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `<script>console.log('harmless'); console.error('logged'); throw new TypeError('thrown')</script>`)
	}))
	defer server.Close()

	b, err := open(t.Context())
	if errors.Is(err, ErrNoBrowser) {
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	defer b.Close()

	if err := b.Go(server.URL); err != nil {
		t.Fatal(err)
	}
	if list, err := b.ConsoleErrors(); err != nil || len(list) != 2 {
		t.Errorf("ConsoleErrors = %q, %v; want the logged and the thrown error", list, err)
	}
}
