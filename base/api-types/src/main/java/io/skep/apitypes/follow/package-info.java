/** Deployment from git. */
@NullMarked
package io.skep.apitypes.follow;

import org.jspecify.annotations.NullMarked;
