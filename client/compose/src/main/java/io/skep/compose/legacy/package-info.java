/**
 * The client-side deployment engine, for managers that cannot carry out a deployment. It is used only through
 * {@link io.skep.compose.deploy.LegacyEngine}.
 */
@NullMarked
package io.skep.compose.legacy;

import org.jspecify.annotations.NullMarked;
