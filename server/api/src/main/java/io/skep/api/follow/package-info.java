/** The endpoints of deployment from git. */
@NullMarked
package io.skep.api.follow;

import org.jspecify.annotations.NullMarked;
