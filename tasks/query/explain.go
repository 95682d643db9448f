package query

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/ast"
)

// Explain lists at most maxReasons different reasons. Why shows the values of at most maxReadings
// fields.
const (
	maxReasons  = 5
	maxReadings = 3
)

// Why returns a human-readable explanation of whether n matches q, such as "matches", "data.gpu is
// missing" or "facts.cpus >= 2 is false (facts.cpus is 1)".
func (q *Query) Why(n *Node) string {
	clause, u := q.obstacle(n)
	switch {
	case clause == nil:
		return "matches"
	case u == nil:
		return source(clause) + " is false" + q.readings(clause, n)
	case isComplex(clause) && !undecided(u):
		return source(clause) + " is unknown: " + u.sentence()
	}
	return u.sentence()
}

// Explain returns a one-line, human-readable summary of how many of the nodes match, and why the
// others don't. what is the noun to use for a node, such as "worker". The reason given for a node
// is the first operand of the top-level "and" that isn't true. For each node, Explain takes about
// as long as Match.
func (q *Query) Explain(what string, nodes []Node) string {
	if len(nodes) == 0 {
		return "there are no " + what + "s"
	}

	// Nodes have the same reason if both the clause and its value are equal.
	type obstacle struct {
		clause ast.Node
		why    unknown // zero if the clause is false
	}
	count := map[obstacle]int{}
	var order []obstacle // in the order in which they were found
	matches := 0

	for i := range nodes {
		clause, u := q.obstacle(&nodes[i])
		if clause == nil {
			matches++
			continue
		}

		o := obstacle{clause: clause}
		switch {
		case u != nil && u.cause == notFetched:
			o.clause = nil // one reason for all clauses
		case u != nil:
			o.why = *u
		}
		count[o]++
		if count[o] == 1 {
			order = append(order, o)
		}
	}

	head := fmt.Sprintf("%d of %d %ss %s", matches, len(nodes), what, verb(matches, "matches", "match"))
	switch {
	case len(nodes) == 1 && matches == 1:
		return "the only " + what + " matches"
	case matches == len(nodes):
		return head
	case matches == 0 && len(order) == 1:
		return sharedReason(len(nodes), what, order[0].clause, &order[0].why)
	case matches == 0:
		head = noneOf(len(nodes), what) + " matches"
	}

	slices.SortStableFunc(order, func(a, b obstacle) int { return count[b] - count[a] })
	var reasons []string
	rest := len(nodes) - matches
	for i, o := range order {
		n := count[o]
		if i == maxReasons-1 && len(order) > maxReasons {
			reasons = append(reasons, fmt.Sprintf("%d for other reasons", rest))
			break
		}

		rest -= n
		reasons = append(reasons, fmt.Sprintf("%d %s", n, reason(n, o.clause, &o.why)))
	}
	return head + ": " + strings.Join(reasons, ", ")
}

// verb returns the form that fits a subject of n nodes.
func verb(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// noneOf returns a subject such as "none of the 3 workers". n is at least 2.
func noneOf(n int, what string) string {
	if n == 2 {
		return "neither " + what
	}
	return fmt.Sprintf("none of the %d %ss", n, what)
}

// obstacle returns the first operand of the top-level "and" that isn't true for n, or nil if n
// matches. why says why that operand is unknown, and is nil if it is false.
func (q *Query) obstacle(n *Node) (clause ast.Node, why *unknown) {
	e := q.on(n)
	for _, clause := range operands(q.root) {
		v := e.as(isBool, clause)
		if v == true {
			continue
		}

		why := firstUnknown(v)
		if why != nil && why.cause == exhausted {
			why.node = clause
		}
		return clause, why
	}
	return nil, nil
}

// operands returns the operands of a chain of "and", or n alone.
func operands(n ast.Node) []ast.Node {
	if b, ok := n.(*ast.BinaryNode); ok && isAnd(b.Operator) {
		return append(operands(b.Left), operands(b.Right)...)
	}
	return []ast.Node{n}
}

// reason returns a phrase that says why a clause isn't true for n nodes, such as "have no
// data.gpu". u is zero if the clause is false. clause is nil if the nodes' documents haven't been
// fetched.
func reason(n int, clause ast.Node, u *unknown) string {
	if clause == nil {
		return verb(n, "hasn't reported its", "haven't reported their") + " details yet"
	}

	have := verb(n, "has ", "have ")
	if field := absentField(clause, u); field != nil {
		return have + "no " + source(field)
	}

	switch field := comparedField(clause); {
	case u.cause == "" && field != nil:
		return have + "a different " + source(field)
	case u.cause == "":
		return verb(n, "doesn't", "don't") + " satisfy " + source(clause)
	case !isComplex(clause) && u.cause == mismatch:
		return fmt.Sprintf("%s%s instead of %s in %s", have, u.got, u.want, source(u.node))
	}
	return "can't be checked for " + source(clause) + " (" + u.sentence() + ")"
}

// sharedReason returns a complete sentence for the case that all n nodes fail to match for the same
// reason.
func sharedReason(n int, what string, clause ast.Node, u *unknown) string {
	isFalse := clause != nil && u.cause == "" && absentField(clause, u) == nil

	switch {
	case n == 1 && isFalse: // "a different name" wouldn't say from what
		return "the only " + what + " doesn't satisfy " + source(clause)
	case n == 1:
		return "the only " + what + " " + reason(n, clause, u)
	case isFalse:
		return noneOf(n, what) + " satisfies " + source(clause)
	case clause == nil:
		return noneOf(n, what) + " has reported its details yet"
	}

	if field := absentField(clause, u); field != nil {
		return noneOf(n, what) + " has " + source(field)
	}
	return fmt.Sprintf("%s matches: %d %s", noneOf(n, what), n, reason(n, clause, u))
}

// absentField returns the field whose absence alone explains why a clause is not true, or nil.
func absentField(clause ast.Node, u *unknown) ast.Node {
	call, isHas := clause.(*ast.CallNode) // the call must be has: version isn't a condition, and the rest are expr builtins
	switch {
	case u.cause == "" && isHas:
		return call.Arguments[0]
	case u.cause == missing && !isComplex(clause):
		return u.node
	}
	return nil
}

// comparedField returns the field of a clause such as data.gpu == "h100", or nil for any other clause.
func comparedField(clause ast.Node) ast.Node {
	b, isBinary := clause.(*ast.BinaryNode)
	if !isBinary || b.Operator != "==" {
		return nil
	}

	switch b.Left.(type) {
	case *ast.IdentifierNode, *ast.MemberNode:
		switch b.Right.(type) {
		case *ast.StringNode, *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode:
			return b.Left
		}
	}
	return nil
}

// sentence says why a value is unknown.
func (u *unknown) sentence() string {
	switch u.cause {
	case notFetched:
		return "it hasn't reported its details yet"
	case mismatch:
		return fmt.Sprintf("%s is %s, not %s", source(u.node), u.got, u.want)
	}
	return source(u.node) + " " + string(u.cause)
}

// reader collects the fields that a clause reads. complex is set if the clause contains "or", a
// conditional or a term on a list's items, in which case a missing field isn't the whole
// explanation.
type reader struct {
	fields  []ast.Node
	complex bool
}

func isComplex(clause ast.Node) bool {
	var r reader
	r.visit(clause)
	return r.complex
}

func (r *reader) visit(n ast.Node) {
	switch n := n.(type) {
	case *ast.IdentifierNode, *ast.MemberNode:
		r.fields = append(r.fields, n)
	case *ast.ChainNode:
		r.visit(n.Node)
	case *ast.UnaryNode:
		r.visit(n.Node)
	case *ast.BinaryNode:
		r.complex = r.complex || isOr(n.Operator)
		r.visit(n.Left)
		r.visit(n.Right)
	case *ast.ConditionalNode:
		r.complex = true
		r.visit(n.Cond)
		r.visit(n.Exp1)
		r.visit(n.Exp2)
	case *ast.ArrayNode:
		for _, item := range n.Nodes {
			r.visit(item)
		}
	case *ast.CallNode:
		r.visit(n.Arguments[0])
	case *ast.BuiltinNode:
		for _, a := range n.Arguments {
			_, perItem := a.(*ast.PredicateNode) // its fields depend on the item
			r.complex = r.complex || perItem
			r.visit(a)
		}
	}
}

// readings returns the values of the fields that a clause reads in n: " (data.a is 1, data.b is 2)".
func (q *Query) readings(clause ast.Node, n *Node) string {
	var r reader
	r.visit(clause)

	var all []string
	e := q.on(n)
	for _, field := range r.fields {
		v := e.eval(field)
		if firstUnknown(v) != nil {
			continue
		}

		is := source(field) + " is " + show(v)
		if !slices.Contains(all, is) {
			all = append(all, is)
		}
		if len(all) == maxReadings {
			break
		}
	}

	if len(all) == 0 {
		return ""
	}
	return " (" + strings.Join(all, ", ") + ")"
}

// show returns a value as it is written in a query, shortened.
func show(v any) string {
	if s, ok := v.(string); ok {
		return strconv.Quote(shorten(s, 40))
	}
	if v == nil {
		return "nil"
	}

	b, err := json.Marshal(v)
	if err != nil {
		return string(kindOf(v))
	}
	return shorten(oneLine(string(b)), 40)
}
