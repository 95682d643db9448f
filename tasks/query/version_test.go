package query

import (
	"fmt"
	"strings"
	"testing"
)

func TestVersionsCompareByComponent(t *testing.T) {
	node := &Node{Known: true, Data: Decode([]byte(`{"number": 3.10, "text": "v1.20.3-rc1", "whole": 9, "word": "rolling"}`))}

	for source, want := range map[string]bool{
		`version(data.number) >= version("3.9")`:                   true,
		`version(data.number) == version("3.1")`:                   false,
		`version(data.text) > version("1.9.9")`:                    true,
		`version(data.text) < version("1.20.3.1")`:                 true,
		`version(data.whole) == version("09.0")`:                   true,
		`version(data.whole) in [version(8), version(9)]`:          true,
		`version(data.missing ?? "0") < version("1")`:              true,
		`version("1.0.1") < version("1.100000000000000000000000")`: true,
		`version(data.word) >= version("0")`:                       false,
		`not (version(data.word) >= version("0"))`:                 false,
		`version(data.missing) != version("1")`:                    false,
	} {
		q, err := Compile(source)
		if err != nil {
			t.Errorf("%s: %v", source, err)
		} else if got := q.Match(node); got != want {
			t.Errorf("%s = %t, want %t: %s", source, got, want, q.Why(node))
		}
	}
}

func TestVersionsAsProgramsPrintThem(t *testing.T) {
	for _, c := range []struct {
		a     string
		order int
		b     string
	}{
		// The first number with a dot, or else the first number.
		{"1:2.39.5-0+deb12u1", 0, "2.39.5"},
		{"bzip2 1.0.6, 6-Sept-2010", 0, "1.0.6"},
		{"x86_64 Kernel Module  535.104.05", 0, "535.104.5"},
		{"systemd 249 (249.11-0ubuntu3.12)", 0, "249.11"},
		{"go1.22", 1, "go1.9"},
		{"v20", -1, "v20.1"},
		{"v20.", 0, "20.0"},

		// Build numbers.
		{"5.15.0-91-generic", -1, "5.15.0-101"},
		{"5.15.0-91-generic", 0, "5.15-091-aws"},
		{"5.15.0-101", -1, "5.16.0-1"},
		{"4.18.0-513.5.1.el8_9.x86_64", -1, "4.18.0-553"},
		{"4.18.0-513.5.1.el8_9.x86_64", -1, "4.18.0-513.11.1.el8_9"},
		{"4.18.0-513.5.1", 1, "4.18.0-513"},
		{"2.39.5-0+deb12u1", -1, "2.39.5-1"},
		{"2.34.1-1ubuntu1.10", -1, "2.34.1-2"},
		{"1.2.3-4-gabcdef", -1, "1.2.3-10-g012345"},
		{"1.2.3-4-gabcdef", 0, "1.2.3-4-g012345"},
		{"249-0ubuntu3.12", 0, "249"},
		{"1:2024a-0ubuntu0.22.04", -1, "2024b"},
		{"2024-01-05", -1, "2024-01-20"},
		{"2024-01-20", -1, "2024-02-01"},

		// Letters.
		{"OpenSSL 1.1.1k  FIPS 25 Mar 2021", -1, "1.1.1w"},
		{"1.1.1k-fips", 1, "1.1.1f"},
		{"1.1.1K", 0, "1.1.1k"},
		{"1.1.1f-9", -1, "1.1.1k-1"},
		{"1.1.1k-9.el8", -1, "1.1.1k-12.el8"},
		{"1.1.1w", -1, "3.0.2"},
		{"2024a", -1, "2024b"},

		// A suffix that only one side has.
		{"5.15.0-91", 0, "5.15.0"},
		{"1.1.1k", 0, "1.1.1"},
		{"1.1.1n-0", 0, "1.1.1-5"},
		{"6.1.0-18-686-pae", 0, "6.1.0-18"},

		// Other suffixes.
		{"3.13.0a1", 0, "3.13.0b2"},
		{"3.13.0a1", 0, "3.13.0"},
		{"1.0rc1", 0, "1.0rc2"},
		{"1.0rc1", 0, "1.0a"},
		{"1.0-rc1", 0, "1.0-2"},
		{"6.8.0-rc1-5", 0, "6.8.0-rc1-6"},
		{"OpenSSH_9.6p1", 0, "9.6p2"},
	} {
		node := &Node{Known: true, Data: Decode(fmt.Appendf(nil, `{"a": %q, "b": %q}`, c.a, c.b))}
		for source, want := range map[string]bool{
			`version(data.a) < version(data.b)`:                    c.order < 0,
			`version(data.b) < version(data.a)`:                    c.order > 0,
			`version(data.a) >= version(data.b)`:                   c.order >= 0,
			`version(data.a) == version(data.b)`:                   c.order == 0,
			`version(data.a) != version(data.b)`:                   c.order != 0,
			`version(data.a) in [version("0.1"), version(data.b)]`: c.order == 0,
		} {
			q, err := Compile(source)
			if err != nil {
				t.Fatalf("%s: %v", source, err)
			}
			if got := q.Match(node); got != want {
				t.Errorf("%s = %t for %q and %q, want %t", source, got, c.a, c.b, want)
			}
		}
	}
}

func TestBuildNumbersInPreferencesAndExplanations(t *testing.T) {
	const source = `version(data.kernel) >= version("5.15.0-101")`
	older := &Node{Known: true, Data: Decode([]byte(`{"kernel": "5.15.0-91-generic"}`))}
	newer := &Node{Known: true, Data: Decode([]byte(`{"kernel": "5.15.0-105-generic"}`))}

	p, err := CompilePreference(source)
	if err != nil {
		t.Fatal(err)
	}
	if p.Score(older) >= p.Score(newer) {
		t.Errorf("the older kernel scores %v, and the newer one %v", p.Score(older), p.Score(newer))
	}

	q, err := Compile(source)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := q.Why(older), source+` is false (data.kernel is "5.15.0-91-generic")`; got != want {
		t.Errorf("Why = %s, want %s", got, want)
	}
}

func TestErrorsShowTheFormThatWorks(t *testing.T) {
	for source, want := range map[string]string{
		`version(data.v) >= "3.9"`:          "can only be compared with a version",
		`version(data.v) >= data.w`:         "can only be compared with a version",
		`version(data.v) >= version(3.10)`:  `version("3.10")`,
		`version(data.v) >= version("new")`: "is not a version",
		`data.instance-type == "large"`:     `data["instance-type"]`,
		`data.a.b-c-d == 1`:                 `data.a["b-c-d"]`,
	} {
		if _, err := Compile(source); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %s", source, err, want)
		}
	}

	if _, err := Compile("facts.cpus-slots > 0"); err != nil {
		t.Errorf("a subtraction is rejected: %v", err)
	}
}
