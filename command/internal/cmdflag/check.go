package cmdflag

import (
	"errors"
	"fmt"

	"github.com/scagent/scagent/tasks/query"
)

// ParseAll calls parse for each operand, and returns the first error.
func ParseAll[T any](operands []string, parse func(string) (T, error)) error {
	for _, s := range operands {
		if _, err := parse(s); err != nil {
			return err
		}
	}
	return nil
}

// CheckWhere checks the value of -where.
func CheckWhere(f *Set, where string) error {
	if !f.IsSet("where") {
		return nil
	}
	if where == "" {
		return errors.New("-where is empty; hint: give it an expression, or remove it")
	}
	if _, err := query.Compile(where); err != nil {
		return fmt.Errorf("-where: %w", err)
	}
	return nil
}
