package hints

import "testing"

func TestHintsQuoteAllButExpansions(t *testing.T) {
	for word, want := range map[string]string{
		"$HOME/*.txt": "$HOME/*.txt",
		"${A}/a b?":   "${A}/'a b'?",
		"$(date)*":    "'$(date)'*",
		"5$ it's*":    `'5$ it'\''s'*`,
	} {
		if got := quoteExceptExpansions(word); got != want {
			t.Errorf("quoteExceptExpansions(%q) = %s, want %s", word, got, want)
		}
	}

	for word, want := range map[string]string{"{/.}.gz": "{/.}.gz", "{a,b}": "'{a,b}'", "": "''"} {
		if got := QuoteFlag(word); got != want {
			t.Errorf("QuoteFlag(%q) = %s, want %s", word, got, want)
		}
	}
}
