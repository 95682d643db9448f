//go:build integration

package scenarios

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestTablesKeepTheirCells(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, separator, table, want, said string }{
		{"line break", ",", "1,\"a\nb, c\",x\r\n2,d,y\r\n", `1 "$(printf %b 'a\nb, c')" x|2 d y|`, "CRLF"},
		{"CRLF and an empty line in a cell", ";", "\"a\r\n\r\n\"\"b\"\"\";x\r\n", `"$(printf %b 'a\n\n"b"')" x|`, "CRLF"},
		{"two cells with line breaks", ",", "\"a\nb\",\"c\nd\"\n", `"$(printf %b 'a\nb')" "$(printf %b 'c\nd')"|`, ""},
		{"empty cells between tabs", `\t`, "\t\t\"a, b\"\t\n", `'' '' 'a, b' ''|`, ""},
		{"empty cell between spaces", " ", "a  \"b c\"\n", `a '' 'b c'|`, ""},
		{"blanks", ",", "a , \" b \", \n", `a ' b ' ''|`, ""},
		{"quote inside a cell", ",", "5\" disk,\"a,b\"\n", `'5" disk' a,b|`, ""},
		{"text after a quote", ",", "\"a\" b,c\nd,e\n", `'"a" b' c|d e|`, "its quotes are kept"},
		{"separator of two characters", "::", "\"a::b\n", `'"a' b|`, ""},
		{"empty row", ",", "a,b\n,\n", `a b|'' ''|`, "line 2 has only empty cells"},
		{"line of blanks", ",", "a\n  \n", `a|''|`, "line 2 has only empty cells"},
		{"quote without an end", ",", "a,b\nc,\"d\ne,f\n", "a b|", "line 2 has a quote that is never closed"},
		{"second quote without an end", ",", "\"a\nb\",\"c\nd\n", "", "line 2 has a quote that is never closed"},
		{"quote without an end before another", ",", "a,\"b\nc,d\ne,\"f\"\n", "", "line 1 has a quote that isn't closed before the quote in line 3"},
		{"quote without an end in a long table", ",", "\"" + strings.Repeat(strings.Repeat("a", 999)+"\n", 600), "", "line 1 has a quote that isn't closed within"},
	} {
		t.Run(c.name, func(t *testing.T) {
			out, said := cmdtest.DryRunOf(t, strings.NewReader(c.table), "-colsep", c.separator, "run")

			got := strings.NewReplacer("run ", "", "\n", "|").Replace(out)
			if got != c.want {
				t.Errorf("the rows are %s, want %s", got, c.want)
			}
			cmdtest.WantMessage(t, said, c.said)
		})
	}
}

func TestTitleAboveHeaderIsNamed(t *testing.T) {
	t.Parallel()
	_, said := cmdtest.DryRunOf(t, strings.NewReader("Report,\nid,name\n1,a\n"), "-header", "-colsep", ",", "x", "{name}")
	cmdtest.WantMessage(t, said, `{name} is a column in the row "id,name", but not in the first row`)
}

func TestEmptyRowsCanBeOmitted(t *testing.T) {
	t.Parallel()
	out, said := cmdtest.DryRunOf(t, strings.NewReader(",\nn,v\n,\n1,\n"), "-r", "-header", "-colsep", ",", "x", "{n}")
	if out != "x 1\n" || said != "" {
		t.Errorf("map -r prints %q and says %q, want only the row with a value", out, said)
	}
}

func TestQuotedInputWithLineBreakIsNotCut(t *testing.T) {
	t.Parallel()
	out, _ := cmdtest.DryRunOf(t, strings.NewReader("a\"\nb,c\x00"), "-0", "-colsep", ",", "x", "{2}")
	if out != "x c\n" {
		t.Errorf("map -0 prints %q, want the second cell", out)
	}
}

func TestWordThatResemblesColumnGetsWarning(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ args, said string }{
		{"-colsep , x {sample}", `{sample} isn't a column, so it's left unchanged (columns: "Sample", "Out Dir", "id")` + "\nscagent: hint: " + `did you mean the column "Sample"?`},
		{"-colsep , x a/{Smaple/.}.txt", `{Smaple} isn't a column`},
		{"-colsep , -shell {out_dir}", `"Out Dir"`},
		{"-colsep , -env A={ID} x", `"id"`},
		{"-colsep , -I [] x [sample] {sample}", `[sample] isn't a column`},
		{"x {Smaple}", `to split the column "Sample,Out Dir,id", use -colsep ','`},
		{"-colsep , x {Sample} {print} ${sample} a{7} {a,b} {}", ""},
	} {
		t.Run(c.args, func(t *testing.T) {
			args := append([]string{"-header"}, strings.Fields(c.args)...)
			out, said := cmdtest.DryRunOf(t, strings.NewReader("Sample,Out Dir,id\ns,d,1\n"), args...)

			if out == "" {
				t.Error("map has no task, want one despite the warning")
			}
			cmdtest.WantMessage(t, said, c.said)
		})
	}
}

func TestUnknownColumnGetsWarningDespiteQuiet(t *testing.T) {
	t.Parallel()
	for word, said := range map[string]string{
		"{genome}":         `{genome} isn't a column, so it's left unchanged (columns: "sample", "point")`,
		"{genome/.}.fa":    "{genome} isn't a column",
		"{Größe in mm}":    "{Größe in mm} isn't a column",
		"{smaple}":         `(columns: "sample", "point")` + "\nscagent: hint: " + `did you mean the column "sample"?`,
		"{print}":          "",
		"{print NF}":       "",
		"{ print $1 }":     "",
		"NR==1{next}{n++}": "",
		"${genome}":        "",
		"{a..z} {1..3}":    "",
		`{"genome": 1}`:    "",
	} {
		t.Run(word, func(t *testing.T) {
			out, got := cmdtest.DryRunOf(t, strings.NewReader("sample\tpoint\ns\t1\n"), "-q", "-header", "x", "{sample}", word)

			if !strings.Contains(out, word) {
				t.Errorf("the task is %q, want it with the text %s", out, word)
			}
			cmdtest.WantMessage(t, got, said)
		})
	}
}
