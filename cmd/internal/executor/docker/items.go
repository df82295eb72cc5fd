package docker

import "archive/tar"

// itemsFile is $ORRERY_ITEMS. Like resultsFile, it is in the container's own file system, and is removed with that.
const itemsFile = "/.orrery/items"

// writeItems creates itemsFile, for whichever user the container runs as.
func (c *container) writeItems(lines []byte) error {
	return c.copyIn(tar.Header{Typeflag: tar.TypeReg, Name: itemsFile[1:], Mode: 0o644}, lines)
}
