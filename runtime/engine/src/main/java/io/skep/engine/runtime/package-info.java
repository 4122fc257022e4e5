/** What a runtime is told of a container, and what this machine can do for it. */
@NullMarked
package io.skep.engine.runtime;

import org.jspecify.annotations.NullMarked;
