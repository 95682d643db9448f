package git

import "strings"

// RefNames returns the full names that a ref can stand for, in the order in which a worker tries them. An empty ref
// stands for HEAD. It returns no names for a complete commit id, and an error if git allows no such ref.
func RefNames(ref string) ([]string, error) {
	if err := checkRef(ref); err != nil {
		return nil, err
	}

	switch {
	case ref == "" || ref == "HEAD":
		return []string{"HEAD"}, nil
	case fullID(ref):
		return nil, nil
	}
	return branchAndTagNames(ref), nil
}

// branchAndTagNames returns the full names of the tags and branches that a ref can stand for.
func branchAndTagNames(ref string) []string {
	names := []string{"refs/tags/" + ref, "refs/heads/" + ref}
	if strings.HasPrefix(ref, "refs/tags/") || strings.HasPrefix(ref, "refs/heads/") {
		names = append(names, ref)
	}
	return names
}

// MayBeID reports whether ref has the form of a commit id, abbreviated or complete.
func MayBeID(ref string) bool { return len(ref) <= sha256Digits && abbrevID.MatchString(ref) }
