// Static prints how it was started.
package main

import (
	"fmt"
	"os"
)

func main() {
	dir, err := os.Getwd()
	fmt.Printf("%q %s %v %s\n", os.Args, dir, err, os.Getenv("HOME"))
}
