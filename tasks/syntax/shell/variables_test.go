package shell

import "testing"

func TestFirstNeeded(t *testing.T) {
	for line, isNeeded := range map[string]bool{
		`rm -rf $A/`:              true,
		`echo "${A}" ${A:-x}`:     true,
		`echo ${A%.c} ${#A}`:      true,
		`echo $(curl -u "$A")`:    true,
		`A=1 echo $A`:             true,
		`export A; echo $A`:       true,
		`echo '$A' \$A $AB`:       false,
		`echo ${A:-x} ${A+y}`:     false,
		`: ${A:=x}; echo $A`:      false,
		`A=$(cat key); echo $A`:   false,
		`export A=1; echo $A`:     false,
		`for A in 1; do $A; done`: false,
		`read A <key; echo $A`:    false,
		`. ./.env && echo $A`:     false,
		`export $(cat .env); $A`:  false,
	} {
		if got := FirstNeeded(line, []string{"Z", "A"}); (got == "A") != isNeeded || got == "Z" {
			t.Errorf("FirstNeeded(%q) = %q, want A: %t", line, got, isNeeded)
		}
	}
}
