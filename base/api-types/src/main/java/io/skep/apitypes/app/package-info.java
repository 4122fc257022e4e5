/** The list of apps. */
@NullMarked
package io.skep.apitypes.app;

import org.jspecify.annotations.NullMarked;
