package text

import (
	"errors"
	"strconv"
	"strings"
)

// ParseShare parses a positive number such as "5" into count, or a percentage such as "50%" into
// percent. The other result is 0.
func ParseShare(s string) (count, percent int, err error) {
	digits, isShare := strings.CutSuffix(s, "%")
	n, err := strconv.ParseInt(digits, 10, 32)
	switch {
	case err != nil || n < 1:
		return 0, 0, errors.New("expected a number of at least 1, or a percentage such as 50%")
	case isShare:
		return 0, int(n), nil
	}
	return int(n), 0, nil
}
