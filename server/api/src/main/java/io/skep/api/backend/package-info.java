/** Access from endpoints to this node, its engine and the cluster, and lookup of objects by name or ID. */
@NullMarked
package io.skep.api.backend;

import org.jspecify.annotations.NullMarked;
