/** The cluster registry apart from its endpoints: image table, replication, permissions and pull-through cache. */
@NullMarked
package io.skep.api.registry;

import org.jspecify.annotations.NullMarked;
