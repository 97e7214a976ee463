#!/bin/sh
set -eu
cd "$(dirname "$0")/.."

support/install-packages conda build/rabbitmq/none rabbitmq-server==4.2.4
support/install-packages conda build/rabbitmq/missed-resend rabbitmq-server==4.1.3
support/install-packages pip build/rabbitmq/client aio-pika==9.5.5
