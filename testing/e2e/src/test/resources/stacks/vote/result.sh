#!/bin/sh
echo
timeout 5 wget -q -O - http://database/
