/** The settings and images of the cluster registry. */
@NullMarked
package io.skep.apitypes.registry;

import org.jspecify.annotations.NullMarked;
