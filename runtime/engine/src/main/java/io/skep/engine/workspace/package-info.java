/** Engine support for image builds: workspaces, step containers, layers and the build cache. */
@NullMarked
package io.skep.engine.workspace;

import org.jspecify.annotations.NullMarked;
