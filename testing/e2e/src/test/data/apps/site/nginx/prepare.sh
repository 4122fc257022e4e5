#!/bin/sh
install -d -o www-data /data/uploads
