/**
 * Deploys Compose files as stacks.
 *
 * <p>This package is the dashboard's entry point, which needs no local files. Start with {@link PastedStack}.
 */
@NullMarked
package io.skep.compose;

import org.jspecify.annotations.NullMarked;
