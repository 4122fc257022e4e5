/** The leader's decisions on replicated volumes: conversion, the standby and failover. */
@NullMarked
package io.skep.control.volume.replica;

import org.jspecify.annotations.NullMarked;
