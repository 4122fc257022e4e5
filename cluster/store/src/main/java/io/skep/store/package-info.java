/**
 * The cluster state: tables, indexes, transactions, snapshots, watches, and the consensus interface that replicates it.
 */
@NullMarked
package io.skep.store;

import org.jspecify.annotations.NullMarked;
