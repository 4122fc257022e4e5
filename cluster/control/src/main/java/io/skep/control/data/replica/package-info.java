/**
 * The leader's decisions on replicated volumes: conversion, the standby and failover.
 *
 * <ul>
 *   <li>{@link ReplicaSupervisor}, {@link ReplicaOperations}, {@link StandbyChoice}, {@link Failover}: replicated
 *       volumes: conversion, the standby, failover. See docs/internals/volumes.md#replicated-volumes.
 *   <li>{@link PeriodicSet}, {@link PeriodicPasses}, {@link PeriodicOperations}, {@link Takeovers},
 *       {@link FailoverRules}: periodic copies: sets, passes and takeovers; whether data can fail over. See
 *       docs/internals/volumes.md#periodic-copies.
 * </ul>
 */
@NullMarked
package io.skep.control.data.replica;

import org.jspecify.annotations.NullMarked;
