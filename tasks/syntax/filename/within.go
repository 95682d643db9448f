package filename

import (
	"path/filepath"
	"strings"
)

// Within reports whether path is dir or lies below it. Both must be clean and use slashes, and only their
// text is compared. Nothing is within an empty dir.
func Within(path, dir string) bool {
	return dir == "/" || dir != "" && strings.HasPrefix(path+"/", dir+"/")
}

// WithinOnHost reports whether path is dir or lies below it, by the rules of this operating system. The paths
// needn't be clean. It doesn't follow symbolic links.
func WithinOnHost(path, dir string) bool {
	below, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(below)
}
