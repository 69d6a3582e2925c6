"""The model of Ben-Or's randomised consensus."""
