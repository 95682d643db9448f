//go:build integration

package scenarios

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

// tableCase is a dry run of map with a table on standard input. In want, a bar ends each task.
type tableCase struct{ name, args, table, want, said string }

func runTableCases(t *testing.T, cases []tableCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			out, said := cmdtest.DryRunOf(t, strings.NewReader(c.table), strings.Fields(c.args)...)

			if got := strings.ReplaceAll(out, "\n", "|"); got != c.want {
				t.Errorf("map %s has the tasks %.200s, want %.200s", c.args, got, c.want)
			}
			cmdtest.WantMessage(t, said, c.said)
		})
	}
}

func TestQuotesHideNoRowsOfTable(t *testing.T) {
	const spanning = "id\ttext\n1\t\"Wait\n2\tplain\n3\t12\"\n4\tlast\n"
	long := strings.Repeat("2\t"+strings.Repeat("a", 999)+"\n", 600)

	runTableCases(t, []tableCase{
		{"closed quote", "-header x {id}", spanning, "x 1|x 4|", "lines 2 to 4 form one row"},
		{"two closed quotes", "-header x {id}", spanning + "5\t\"a\nb\"\n", "x 1|x 4|x 5|", "span several lines in 2 rows"},
		{"closed quote with commas", "-header -colsep , x {id}", strings.ReplaceAll(spanning, "\t", ","), "x 1|x 4|", "add -no-quotes"},
		{"no quotes", "-no-quotes -header x {text}", spanning, `x '"Wait'|x plain|x '12"'|x last|`, ""},
		{"no quotes with commas", "-no-quotes -colsep , x {2}", "\"a,b\"\n", `x 'b"'|`, ""},
		{"no quotes in a list", "-no-quotes x", "\"a\"\r\n", `x '"a"'|`, "CRLF"},
		{"never closed", "-header x {text}", "id\ttext\n1\t\"a\n2\tb\n", `x '"a'|x b|`, "its quotes are kept"},
		{"next quote opens a cell", `-colsep \t x {2}`, "1\t\"a\n2\tb\n3\t\"c\"\n", `x '"a'|x b|x c|`, "its quotes are kept"},
		{"open for too long", `-colsep \t x {1}`, "1\t\"a\n" + long, "x 1|" + strings.Repeat("x 2|", 600), "its quotes are kept"},
		{"short row after a quote", "-header x {id}", "id\ttext\n1\t\"a\n2\n3\tb\n", "x 1|x 2|x 3|", "line 3: "},
	})
}

func TestShortRowMovesNoArgument(t *testing.T) {
	runTableCases(t, []tableCase{
		{"name", "-header -colsep , x {c} {a}", "a,b,c\n1,2\n", "x '' 1|", "has only 2 of the header's 3 columns"},
		{"all values", "-header -colsep , x {} end", "a,b,c\n1\n", "x 1 '' '' end|", "has only 1 of the header's 3 columns"},
		{"shell", "-header -colsep , -shell {b}/{a}", "a,b\n1\n", "''/1|", "has only 1 of the header's 2 columns"},
		{"two rows in a task", "-header -colsep , -N 2 x {}", "a,b\n1\n3,4\n", "x 1 '' 3 4|", "has only 1 of the header's 2 columns"},
		{"no header", "-colsep , x {2} {1}", "a,b\nc\n", "x b a|x '' c|", "fewer columns"},
		{"no header, inside a word", "-colsep , x {3} y{3} {2}", "a,,c\nd,e\nf\n", "x c yc ''|x '' y e|x '' y ''|", "fewer columns"},
		{"no header, optional last argument", "-colsep , x {1} {2}", "a,b\nc\n", "x a b|x c|", ""},
	})
}

func TestMisreadTableStopsBeforeFirstTask(t *testing.T) {
	const byName = "-header -colsep , x {sample}"

	runTableCases(t, []tableCase{
		{"title", byName, "Run 7\n\nsample,ref\ns,r\n", "", `is a column in the row "sample,ref"`},
		{"title with separators", byName + " {#}", "Run 7,\n,\nsample,ref\ns,r\n", "", "remove the lines above"},
		{"title as wide as the table", byName, "Run,7\nsample,ref\ns,r\n", "", "remove the lines above"},
		{"title and numbers", "-colsep , x {2}", "Run 7\ns,r\n", "", `{2} is a column in the row "s,r", but not in the first row`},
		{"title and semicolons", byName, "Run 7\nsample;ref\ns;r\n", "", "remove the lines above"},
		{"empty first line", byName, "\nsample,ref\ns,r\n", "", "remove the lines above"},
		{"semicolons", byName, "sample;ref\ns;r\n", "", "-colsep ';'"},
		{"semicolons and quotes", byName, "\"sample\";\"ref\"\ns;r\n", "", "-colsep ';'"},
		{"semicolons and numbers", "-colsep , x {1} {2}", "s;r\n", "", "-colsep ';'"},
		{"commas for tabs", "-header x {sample}", "sample,ref\ns,r\n", "", "-colsep ','"},
		{"other sep", byName, "sep=;\nsample;ref\ns;r\n", "", "use -colsep ';'"},
		{"no -header", "-colsep , x {sample}", "sample,ref\ns,r\n", "", "add -header"},
		{"second table", "-header -colsep , x {n} {sample} ::: n 1 :::: -", "sample;ref\ns;r\n", "", "-colsep ';'"},
	})
}

func TestOtherBracesStayTextInTable(t *testing.T) {
	runTableCases(t, []tableCase{
		{"same sep", "-header -colsep ; x {a}", "sep=;\na;b\n1;2\n", "x 1|", "removed the sep= line"},
		{"cell like a script", "-header -colsep , x {print} {1}", "a,b\nprint,2\n", "x '{print}' print|", ""},
		{"script alone", "-header -colsep , x {print}", "a,b\n1,2\n3,4\n", "x '{print}' 1 2|x '{print}' 3 4|", ""},
		{"variable", "-header -colsep , x ${c}", "a,b\nc,2\n", "x '${c}' c 2|", ""},
		{"count of a pattern", "-colsep , x [a]{2}", "s;r\n", "x '[a]{2}' 's;r'|", ""},
		{"doubtful title", "-header -colsep , x {1}", "Run,\na,b\n", "x a|", "if that's a title"},
		{"doubtful separator", "-header -colsep , x", "a;b\n1;2\n", "x '1;2'|", "-colsep ';'"},
	})
}

func TestOrdinaryTableIsNotReadAhead(t *testing.T) {
	table := io.MultiReader(strings.NewReader("a,b\n1,2\n"), iotest.ErrReader(io.ErrNoProgress))

	out, _ := cmdtest.DryRunOf(t, table, "-header", "-colsep", ",", "x", "{print}", "{2}")
	if out != "x '{print}' 2\n" {
		t.Errorf("map prints %q, want the first task before the next read", out)
	}
}
