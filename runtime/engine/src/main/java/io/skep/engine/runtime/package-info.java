/** OCI runtimes and specs, and the host features that they depend on. */
@NullMarked
package io.skep.engine.runtime;

import org.jspecify.annotations.NullMarked;
