// Package pluginpb has the generated messages of executor plugins, which are Dkron's.
package pluginpb
