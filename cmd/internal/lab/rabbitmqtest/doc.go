// Package rabbitmqtest runs Debian's RabbitMQ for tests, on Linux.
package rabbitmqtest
