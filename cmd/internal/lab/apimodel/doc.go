// Package apimodel compares the API with a simple model of its documented behavior. Random sequences of calls go to
// the API of a server whose actors run over an in-memory log and a virtual clock, so that thousands of calls take a
// second. The model shares no code with the product.
//
// The package consists of tests only:
//
//	go test ./cmd/internal/lab/apimodel                                      # a fixed small budget
//	go test ./cmd/internal/lab/apimodel -run TestCampaign -timeout 0 -for 1h # tries one seed after another
package apimodel
