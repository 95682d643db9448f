package text

import (
	"strings"
	"testing"
)

func TestNearestSuggestsIntendedWord(t *testing.T) {
	words := []string{"where", "wait-workers", "one", "on", "n", "stdin", "json"}
	for word, want := range map[string]string{
		"wehre": "where", "were": "where", "wait-worker": "wait-workers", "whree": "where", "jsno": "json", "stdni": "stdin",
		"zzz": "", "": "", "completely-else": "", strings.Repeat("w", 1000): "",
	} {
		if got := Nearest(word, words); got != want {
			t.Errorf("Nearest(%.20q) = %q, want %q", word, got, want)
		}
	}
}

func TestNearestTellsTyposFromOtherWords(t *testing.T) {
	words := []string{"post", "top", "in", "map", "logs", "mount", "submit", "prefer", "checkpoint", "git"}
	for word, want := range map[string]string{
		"mpa": "map", "log": "logs", "ubmit": "submit", "submot": "submit", "SUBMIT": "submit", "chekpiont": "checkpoint",
		"host": "", "port": "", "stop": "", "it": "", "count": "", "prefix": "", "get": "", "login": "",
	} {
		if got := Nearest(word, words); got != want {
			t.Errorf("Nearest(%q) = %q, want %q", word, got, want)
		}
	}
}
