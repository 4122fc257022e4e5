/** Safe updates, which restore a stack's specs and data if the new version does not become healthy. */
@NullMarked
package io.skep.control.update;

import org.jspecify.annotations.NullMarked;
