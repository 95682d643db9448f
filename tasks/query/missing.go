package query

import "github.com/expr-lang/expr/ast"

// MissingFact returns the name of the fact whose absence makes q unknown for n. It returns "" if q
// is true or false, or is unknown for another reason. If there are several reasons, only the first
// in the source is considered. Only a top-level fact is reported: facts.gpu, but not facts.gpu.name.
func (q *Query) MissingFact(n *Node) string {
	u := firstUnknown(q.on(n).as(isBool, q.root))
	if u == nil || u.cause != missing {
		return ""
	}

	member, isMember := u.node.(*ast.MemberNode)
	if !isMember {
		return ""
	}

	document, isName := member.Node.(*ast.IdentifierNode)
	field, isConstant := member.Property.(*ast.StringNode)
	if !isName || !isConstant || document.Value != "facts" {
		return ""
	}
	return field.Value
}
