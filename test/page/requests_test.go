package page

import "fmt"

// fakeAnswer answers the page's requests whose path ends with suffix, until the page is loaded again.
func (p *tab) fakeAnswer(suffix string, status int, body string) {
	p.t.Helper()
	p.text(fmt.Sprintf(`((real) => {
		window.fetch = async (path, options) => path.endsWith(%q) ? new Response(%q, { status: %d }) : real(path, options);
	})(fetch)`, suffix, body, status))
}

// countRequests counts the page's further requests whose path ends with suffix, for wantRequests.
func (p *tab) countRequests(suffix string) {
	p.t.Helper()
	p.text(fmt.Sprintf(`((real) => {
		window.requests = 0;
		window.fetch = (path, options) => {
			if (path.endsWith(%q)) window.requests++;
			return real(path, options);
		};
	})(fetch)`, suffix))
}

// wantRequests checks the count after the next tick of the page's clock.
func (p *tab) wantRequests(want int) {
	p.t.Helper()
	p.text(`import('./page/store.js').then((store) => new Promise((resolve) => store.on('second', resolve)))`)
	if got := int(p.number("window.requests")); got != want {
		p.t.Errorf("the page has sent %d requests, want %d", got, want)
	}
}

// skipSeconds advances the page's clock.
func (p *tab) skipSeconds(n int) {
	p.t.Helper()
	p.text(fmt.Sprintf(`((real) => { Date.now = () => real() + %d * 1000; })(Date.now)`, n))
}
