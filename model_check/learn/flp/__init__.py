"""The FLP impossibility result, shown on Ben-Or's protocol."""
