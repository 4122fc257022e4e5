/** The cluster registry apart from its endpoints: image table, replication, permissions and pull-through cache. */
@NullMarked
package io.skep.registry;

import org.jspecify.annotations.NullMarked;
