package catalog

// JobsShown is how many jobs are listed for a definition or a resource, so that an answer with all of them
// fits a message.
const JobsShown = 100
