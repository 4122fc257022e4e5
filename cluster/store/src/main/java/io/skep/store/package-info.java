/**
 * The cluster state: tables, indexes, transactions, snapshots, watches, and the consensus interface that replicates it.
 *
 * <ul>
 *   <li>{@link ClusterState}, {@link ObjectTable}, {@link Transaction}, {@link Store}: immutable tables, indexes,
 *       transactions, watches.
 *   <li>{@link Kind}: one registration per object kind, which gives it a table and its place in the log, snapshots and
 *       backups.
 *   <li>{@link TaskEncoder}, {@link SnapshotCodec}, {@link Consensus}, {@link RaftConsensus}: log and snapshot formats;
 *       the adapter to Raft.
 * </ul>
 */
@NullMarked
package io.skep.store;

import org.jspecify.annotations.NullMarked;
