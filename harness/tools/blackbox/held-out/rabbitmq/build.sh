#!/bin/sh
set -eu
cd "$(dirname "$0")/.."

./install conda build/rabbitmq/none rabbitmq-server==4.2.4
./install conda build/rabbitmq/missed-resend rabbitmq-server==4.1.3
./install pip build/rabbitmq/client aio-pika==9.5.5
